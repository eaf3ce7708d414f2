package probe

import "berth/internal/host/hostdns"

// SnapDaemonJSON is the configuration of Docker's snap.
const SnapDaemonJSON = "/var/snap/docker/current/config/daemon.json"

// DockerIsSnap reports whether the host's engine is the snap. Beside another engine it counts only while it runs.
func DockerIsSnap(h *hostdns.Host) bool {
	return h.Exists(SnapDaemonJSON) && (h.Exists("/run/snap.docker/docker.pid") || !h.Runner().Has("dockerd"))
}

// DaemonJSON returns the path of the configuration that the host's engine reads.
func DaemonJSON(h *hostdns.Host) string {
	if DockerIsSnap(h) {
		return SnapDaemonJSON
	}
	return hostdns.DaemonJSON
}

// RestartDocker returns the command that restarts the host's engine.
func RestartDocker(h *hostdns.Host) string {
	if DockerIsSnap(h) {
		return "snap restart docker"
	}
	return "systemctl restart docker"
}
