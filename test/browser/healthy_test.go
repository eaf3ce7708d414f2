package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// warnings lists what is amber or red on the screen, by the classes that style.css gives those colours.
const warnings = `[...document.querySelectorAll(
	".warn, .degraded, .out, .down, .lost, .failed, .problems, #nav b, #offline, [role=alert]")]
	.filter((e) => e.checkVisibility())
	.map((e) => e.getAttribute("class") + ": " + e.parentElement.textContent.slice(0, 200)).join("\n")`

// calm fails the test if a screen keeps a warning, be it that of any service or host. One may pass: on a busy machine,
// a server lags for a moment.
func (p *page) calm() {
	p.t.Helper()
	p.until(`document.querySelector("main h1")?.innerText === "Everything is healthy"`)
	screens := value[[]string](p, `import("/ui/fleet.js").then(({fleet}) => [
		...[...fleet.services.keys()].map((name) => "services/" + name),
		...fleet.hosts.map((host) => "hosts/" + host.dc + "/" + host.name)])`)
	screens = append(screens, "services", "services?view=instances", "hosts", "containers", "activity", "keys",
		"cluster", "access", "")
	for _, screen := range screens {
		p.show(screen)
		p.until(`!document.querySelector("main .slow")`)
		testutil.Eventually(p.t, soon, 100*time.Millisecond, func() error {
			if found := value[string](p, warnings); found != "" {
				return fmt.Errorf("the screen %q warns:\n%s", screen, found)
			}
			return nil
		})
		p.picture(strings.NewReplacer("/", "-", "?", "-").Replace(p.t.Name() + "-" + screen))
	}
}

// federate starts the datacenters dc1 and dc2, each with one server, and lets web fail over to dc2.
func federate(t *testing.T) (dc1, dc2 *agent) {
	t.Helper()
	wan := fmt.Sprint(testutil.FreePort(t))
	dc1 = startServer(t, "host-1", "", "-serf-wan-port", wan)
	dc2 = startServer(t, "host-2", "", "-datacenter", "dc2", "-retry-join-wan", "127.0.0.1:"+wan)
	dc1.service("web", "web-1", "passing", "")
	dc2.service("web", "web-2", "passing", "")
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		_, err := dc1.try("PUT", "/v1/failover/web", map[string]any{"Datacenters": []string{"dc2"}})
		return err
	})
	return dc1, dc2
}

func TestHealthy_NoScreenWarns(t *testing.T) {
	t.Parallel()
	t.Run("containers", func(t *testing.T) {
		t.Parallel()
		engine := dockertest.Start(t)
		a := startAgent(t, "host-1", engine.Host(), "-dev")
		run := func(name, service string, args ...string) {
			args = append([]string{"run", "-d", "--name", name, "-l", "SERVICE_8080_NAME=" + service}, args...)
			engine.Docker(append(args, dockertest.Image, "8080")...)
		}
		const check = "--label=SERVICE_8080_CHECK_HTTP=/health"
		run("fixed", "fixed", check, fmt.Sprintf("--publish=%d:8080", testutil.FreePort(t)))
		run("internal", "internal", check, "--expose=8080", "--label=SERVICE_ADDRESS_MODE=internal")
		for _, name := range []string{"random-1", "random-2", "random-old"} {
			run(name, "random", check, "--publish=8080")
		}
		run("slow", "slow", "--publish=8080", "--health-cmd=true", "--health-interval=1h")
		p := newPage(t, a.url, "")
		p.says("5 of 6 instances")
		engine.Docker("stop", "random-old")
		p.says("4 of 5 instances")
		a.lookUp("fixed.service.consul")
		p.calm()
		p.show("services/slow")
		p.says("1 of 1 starting")
	})
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint("acls-", servers), func(t *testing.T) {
			t.Parallel()
			const management = "11111111-1111-1111-1111-111111111111"
			acl := fmt.Sprintf(`-config=acl: {enabled: true, default_policy: deny, tokens: {initial_management: %q}}`,
				management)
			a := startServer(t, "host-1", "", acl)
			a.token = management
			testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
				_, err := a.try("GET", "/v1/acl/token/self", nil)
				return err
			})
			for n := 2; n <= servers; n++ {
				startAgent(t, fmt.Sprint("host-", n), "", "-server", acl, fmt.Sprint("-retry-join=127.0.0.1:", a.lan))
			}
			a.service("shop", "shop-1", "passing", "")
			link, _ := a.ui()
			p := newPage(t, a.url, "")
			p.visit(link)
			p.says(fmt.Sprintf("%d of %[1]d up", servers))
			p.calm()
		})
	}
	t.Run("datacenters", func(t *testing.T) {
		t.Parallel()
		dc1, _ := federate(t)
		p := newPage(t, dc1.url, "")
		p.says("2 of 2 instances")
		p.calm()
	})
}
