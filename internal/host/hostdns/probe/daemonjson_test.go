package probe

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestDaemonJSON_AndTheCommandThatRestarts(t *testing.T) {
	const (
		usual, systemctl = hostdns.DaemonJSON, "systemctl restart docker"
		synology         = "/var/packages/Docker/etc/dockerd.json"
		own              = "dockerd\x00--config-file=/srv/own.json\x00"
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		files         files
		file, restart string
	}{
		"no engine":    {nil, usual, systemctl},
		"Synology":     {files{"/proc/7/cmdline": "/bin/dockerd\x00--config-file\x00" + synology}, synology, "synopkg restart Docker"},
		"spelt oddly":  {files{"/proc/7/cmdline": "dockerd\x00--config-file=etc/docker//daemon.json"}, usual, systemctl},
		"a second one": {files{"/proc/6/cmdline": own, "/proc/7/cmdline": "dockerd", "/proc/8/cmdline": own}, usual, systemctl},
		"by pid file":  {files{"/proc/6/cmdline": "dockerd", "/proc/7/cmdline": own, hostdns.DockerPIDFile: "7"}, "/srv/own.json", systemctl},
		"a reused pid": {files{"/proc/7/cmdline": "other\x00--config-file=/x", hostdns.DockerPIDFile: "7"}, usual, systemctl},
		"Alpine":       {files{"/run/openrc/softlevel": "", "/etc/init.d/docker": ""}, usual, "rc-service docker restart"},
		"Unraid":       {files{"/etc/rc.d/rc.docker": ""}, usual, "/etc/rc.d/rc.docker restart"},
		"Devuan":       {files{"/etc/init.d/docker": ""}, usual, "/etc/init.d/docker restart"},
		"Debian":       {files{"/run/systemd/system/x": "", "/etc/init.d/docker": ""}, usual, systemctl},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.New(t)
			for path, text := range c.files {
				b.Write(path, text)
			}
			testutil.Equal(t, DaemonJSON(b.Host), c.file)
			testutil.Equal(t, RestartDocker(b.Host), c.restart)
		})
	}
}
