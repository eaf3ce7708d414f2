package probe

import (
	"os"
	"path/filepath"
	"strings"

	"berth/internal/host/hostdns"
)

// SnapDaemonJSON is the configuration of Docker's snap.
const SnapDaemonJSON = "/var/snap/docker/current/config/daemon.json"

// DockerIsSnap reports whether the host's engine is the snap. Beside another engine it counts only while it runs.
func DockerIsSnap(h *hostdns.Host) bool {
	return h.Exists(SnapDaemonJSON) && (h.Exists("/run/snap.docker/docker.pid") || !h.Runner().Has("dockerd"))
}

// DaemonJSON returns the path of the configuration that the host's engine reads. berth writes only hostdns.DaemonJSON.
func DaemonJSON(h *hostdns.Host) string {
	if DockerIsSnap(h) {
		return SnapDaemonJSON
	}
	if d, ok := HostDockerd(h); ok && !sameFile(h.Path(d.configFile()), h.Path(hostdns.DaemonJSON)) {
		return d.configFile()
	}
	return hostdns.DaemonJSON
}

// HostDockerd returns the process of the host's engine. Without a pid file only root finds it, and of several processes it
// is the one that reads the usual configuration.
func HostDockerd(h *hostdns.Host) (found Dockerd, ok bool) {
	pid, _ := os.ReadFile(h.Path(hostdns.DockerPIDFile))
	if d, ok := readDockerd(h.Path("/proc/" + strings.TrimSpace(string(pid)))); ok {
		return d, true
	}
	for _, d := range Dockerds(h) {
		if found, ok = d, true; d.configFile() == hostdns.DaemonJSON {
			break
		}
	}
	return found, ok
}

func (d Dockerd) configFile() string {
	switch file := OptionOf(d.Args, "--config-file"); {
	case file == "":
		return hostdns.DaemonJSON
	case filepath.IsAbs(file):
		return filepath.Clean(file)
	default:
		dir, _ := os.Readlink(d.dir + "/cwd") // only root can; a service's is /
		return filepath.Join("/", dir, file)
	}
}

// RestartDocker returns the command that restarts the host's engine.
func RestartDocker(h *hostdns.Host) string {
	inPackage, onSynology := strings.CutPrefix(DaemonJSON(h), "/var/packages/")
	switch {
	case DockerIsSnap(h):
		return "snap restart docker"
	case onSynology:
		name, _, _ := strings.Cut(inPackage, "/")
		return "synopkg restart " + name
	case h.Exists("/run/systemd/system"):
	case h.Exists("/run/openrc"):
		return "rc-service docker restart"
	case h.Exists("/etc/rc.d/rc.docker"): // Unraid and Slackware
		return "/etc/rc.d/rc.docker restart"
	case h.Exists("/etc/init.d/docker"):
		return "/etc/init.d/docker restart"
	}
	return "systemctl restart docker"
}
