//go:build hosts

package hosts

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// blockWith returns the commands of the first block of a page that has text.
func blockWith(t *testing.T, page, text string) string {
	t.Helper()
	m := regexp.MustCompile("```sh.*\n([^`]*" + regexp.QuoteMeta(text) + "[^`]*)```").FindStringSubmatch(testutil.ReadPage(t, lab.Root, page))
	if m == nil {
		t.Fatalf("%s has no block with %q", page, text)
	}
	return m[1]
}

// TestHostCopy puts a sidecar's program in several places, and follows the manual with its examples.
func TestHostCopy(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.NewHost(1)
	l.ShareSidecar(h)
	h.CopySidecar()
	l.GiveImage("caddy", "caddy:2", h)
	h.Sh("docker compose up -d; " + inSidecar + "init")
	install := func(prefix string) string {
		return "PATH=" + prefix + "/bin:$PATH\n" + strings.ReplaceAll(blockWith(t, "docs/install.md", "sidecar -export"), "/usr/local", prefix)
	}
	standbyRuns := func(prefix string) {
		t.Helper()
		h.Await("readlink /proc/$(systemctl show --value -p MainPID berth-standby)/exe | grep -x " + prefix + "/bin/berth; " + bothWork)
	}
	h.Refuses("chown nobody /srv; "+install("/srv"), "other users than root can write /srv")

	h.Sh("chgrp staff /usr/local /usr/local/bin; chmod 2775 /usr/local /usr/local/bin; " + install("/usr/local"))
	standbyRuns("/usr/local")
	testutil.Equal(t, h.Sh("stat -c '%a %G' /usr/local/bin"), "2775 staff")

	h.Sh("rm -r /usr/local/bin/berth /usr/local/share/doc; mount -o bind,ro /usr /usr")
	for _, prefix := range []string{"/root", "/opt"} {
		h.Sh(install(prefix))
		standbyRuns(prefix)
	}
	h.Reboot()
	standbyRuns("/opt")

	h.Env = []string{"PATH=/opt/bin:/usr/sbin:/usr/bin"}
	h.Sh(blockWith(t, "docs/proxies.md", "examples/gateway"))
	h.Sh(blockWith(t, "docs/redeploy.md", "mkdir -p ~/store") + blockWith(t, "docs/redeploy.md", "examples/redeploy.sh"))
	h.Sh("berth host doctor; berth host uninstall")
}

// likeSnap gives the engine the unit, the paths and the options of Docker's snap, which creates no group.
const likeSnap = `
systemctl -q disable --now docker.socket docker.service; systemctl -q mask docker.socket docker.service
rm -rf /run/docker.sock; groupdel docker
mkdir -p /var/snap/docker/7/config; ln -s 7 /var/snap/docker/current; echo {} >/var/snap/docker/7/config/daemon.json`

func TestSnap(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	const config = "/var/snap/docker/current/config/daemon.json"
	for n, c := range []struct{ name, prepare string }{
		{"file", "true"},
		{"resolved", `printf '[Resolve]\nDNS=%s\nLLMNR=no\n' $UPSTREAM >/etc/systemd/resolved.conf
			ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf; systemctl -q enable --now systemd-resolved`},
		{"other servers", `echo '{"dns": ["'$UPSTREAM'"]}' >` + config},
	} {
		l.RunHost(n+1, c.name, func(l *lab.Lab, h *lab.Host) {
			h.Sh(likeSnap + "\n" + c.prepare)
			h.KeepRunning("snap.docker.dockerd", `dockerd '"$ENGINE_FLAGS"' --group docker --exec-root=/run/snap.docker `+
				"--pidfile=/run/snap.docker/docker.pid --config-file=/var/snap/docker/7/config/daemon.json")
			h.Await("docker info")
			h.Sh("docker run -d -p 8080:8080 -l SERVICE_8080_NAME=web webapp")
			h.Sh(regexp.MustCompile(`groupadd [^\r\n]*`).FindString(h.Sh(installPackage)))
			printed := h.Sh("berth init -yes; berth wait -timeout 30s web")
			setting := regexp.MustCompile(`"dns": \S+`).FindString(printed)
			if setting != "" {
				h.Sh("echo '{" + setting + "}' >" + config + "; systemctl restart snap.docker.dockerd")
			}
			h.Await(bothWork)
			h.Sh("docker network create app; " + inContainer + "--network app glibc " + bothNames)
			printed += h.Sh("berth host doctor; berth host uninstall")
			testutil.Equal(l.T, strings.Contains(printed, "Warning: remove"), setting != "")
			lacks(l.T, printed, "[warn]", "/etc/docker", "systemctl restart docker")
		})
	}
}
