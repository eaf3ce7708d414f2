//go:build hosts

package hosts

import (
	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// redeployWhileCalling follows the manual's redeploy, while a caller without a proxy or retries sends requests.
func redeployWhileCalling(l *lab.Lab, threeHosts *lab.Tutorial, caller *lab.Host, backends []*lab.Host) {
	page := l.ReadTutorial("docs/redeploy.md#one-host-at-a-time")
	page.Dir = threeHosts.Dir
	caller.Sh(`systemd-run -u calls sh -c 'until [ -e /run/enough ]; do ` + threeHosts.Script("curl") +
		`; sleep 0.1; done >/root/calls 2>&1'`)
	for _, h := range backends {
		page.Run("berth drain", h)
		page.Run("--force-recreate", h)
	}
	caller.Await("touch /run/enough; ! systemctl is-active calls")
	testutil.Equal(l.T, caller.Sh("sort -u calls"), "web on host-2\nweb on host-3")
}

// followReadme pastes the README's first example. The example server stands in for nginx.
func followReadme(l *lab.Lab, backend, caller *lab.Host) {
	page := l.ReadTutorial("README.md")
	backend.Sh(`tar -C /shared -c webapp | docker import -c 'ENTRYPOINT ["/webapp", "-name", "nginx", "80"]' - nginx`)
	page.Run("docker run", backend)
	caller.Await(page.Script("curl") + " | grep -x nginx")
	backend.Sh("docker rm -f hello")
}

// useAPIFromContainer follows the manual on a server. Debian's curl stands in for the official image.
func useAPIFromContainer(l *lab.Lab, h *lab.Host) {
	page := l.ReadTutorial("docs/security.md#the-api-from-a-container")
	h.Sh(`tar -ch /usr/bin/curl $(ldd /usr/bin/curl | grep -o '/[^ ]*') |
		docker import -c 'ENTRYPOINT ["/usr/bin/curl"]' - curlimages/curl`)
	for _, block := range []string{"open_to", "berth acl", "docker run"} {
		page.Run(block, h)
	}
}

// addDatacenter follows the tutorial's second part, on the hosts of the first.
func addDatacenter(l *lab.Lab, threeHosts *lab.Tutorial, caller, far *lab.Host, backends []*lab.Host) {
	page := l.ReadTutorial("docs/cluster.md#a-second-datacenter")
	page.Dir = threeHosts.Dir
	page.Token = l.JoinToken(page.Run("join-token", caller))
	page.Run("berth init", far)
	threeHosts.Run("compose.yaml", far)
	threeHosts.Run("compose up", far)
	page.Run("web.service.dc2.consul", caller)
	page.Run("berth failover", caller)
	l.RequireCalm(far) // the others have had faults
	page.Run("compose stop", backends...)
	page.Run("web.service.consul", caller)
	page.Look("berth doctor", caller)
	page.Run("compose start", backends...)
	caller.Sh(page.Script("web.service.consul") + " | grep 'host-[23]'")
}
