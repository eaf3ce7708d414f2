//go:build hosts

package hosts

import (
	"regexp"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// The lab's hosts may not raise limits, and their control groups have no controllers.
const preparePodman = `mkdir -p /etc/containers
	printf '[containers]\ncgroups="disabled"\ndefault_ulimits=[]\nkeyring=false\n' >/etc/containers/containers.conf
	tar -C /shared -c webapp | podman import -q -c 'ENTRYPOINT ["/webapp", "-drain", "8s", "8080"]' - webapp
	tar -C / -c lib lib64 etc/nsswitch.conf | podman import -q - glibc
	podman network create app
	podman run -d --name web --restart always --network app -p 8080:8080 -l SERVICE_8080_NAME=web webapp
	systemctl -q enable podman-restart`

func TestTrait_Podman(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.UsePodman()
	l.BuildPackage()
	release := l.BuildRelease(testrelease.Seventh)
	const (
		ping    = "curl -fsS --unix-socket /run/podman/podman.sock http://podman/_ping"
		request = "curl -fsS http://web:8080"
		works   = "berth wait -timeout 5s web; " + request + `
			for network in podman app; do podman run --rm --network $network -v /usr:/usr:ro glibc ` + request + "; done"
	)
	start := func(n int) *lab.Host {
		h := l.NewHost(n)
		h.Await("systemctl is-active basic.target")
		h.Sh(preparePodman)
		return h
	}
	reboot := func(h *lab.Host) {
		lab.Must(t, "docker", "restart", "-t", "120", h.Container)
		h.Await("systemctl is-active multi-user.target")
	}

	h := start(1)
	lacks(t, h.Sh(installPackage+"; berth init -yes"), "firewall", "nft ", "group docker")
	for _, step := range []string{
		"true", "boot", "systemctl restart podman.socket", "systemctl stop podman.socket podman; systemctl start podman.socket",
		"systemctl stop berth-podman berth; systemctl start berth",
	} {
		if step == "boot" {
			reboot(h)
		} else {
			h.Sh(step)
		}
		h.Await(works + "; " + noProblems)
		h.Sh(ping + "; ! " + asNobody + ping + " || exit 1; ! setpriv --reuid nobody --regid berth --clear-groups " + ping)
	}
	h.Sh("podman stop web & sleep 4; berth instances web | grep stopping; curl -fsS http://127.0.0.1:8080; wait")
	h.Await(noProblems)
	lacks(t, h.Sh("journalctl -u berth"), "another docker engine")
	asNextUser := "setpriv --clear-groups --regid nogroup --reuid " + h.Sh("id -u berth") + " "
	h.Sh(asNextUser + ping + "; apt-get purge -y berth; ! find /etc/systemd -name '*berth*' | grep .")
	h.Sh(ping + "; ! " + asNextUser + ping)

	// An upgrade gives the agent no access that it did not have.
	h = start(2)
	h.Sh("systemctl enable --now podman.socket; apt-get install -y " + release + "; berth init -yes")
	reboot(h)
	h.Sh(installPackage + "; ! runuser -u berth -- " + ping)
	h.Await(noProblems)
	h.Sh(`echo 'registrator: {docker: "unix:///run/podman/podman.sock"}' >/etc/berth/engine.yaml; systemctl restart berth`)
	h.Await("berth doctor | grep berth-podman")
	h.Sh(regexp.MustCompile(`systemctl\s+enable[^` + "`]*").FindString(h.Sh("berth doctor" + unwrapped)))
	h.Await(works + "; " + noProblems)
}
