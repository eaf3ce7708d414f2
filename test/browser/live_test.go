package browser

import (
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// A container is started, fails, is well again, is drained and stops: the page shows each without being loaded again.
func TestLive_Container(t *testing.T) {
	engine := dockertest.Shared(t)
	a := startServer(t, "host-1", engine.Host())
	p := newPage(t, a.url, "services")
	value[bool](p, `window.loadedOnce = true`)

	id := engine.Docker("run", "-d", "--name", "shop-1", "-p", "8080", "-l", "SERVICE_8080_NAME=shop", "-l", "SERVICE_8080_CHECK_HTTP=/health", "-l", "SERVICE_8080_CHECK_INTERVAL=200ms",
		dockertest.Image, "8080")
	p.says("shop")
	p.click("shop")
	p.says("1 instance, all healthy")

	engine.Docker("pause", id)
	t.Logf("an instance that fails: shown after %v", p.says("Down: no healthy instance"))
	engine.Docker("unpause", id)
	p.says("1 instance, all healthy")

	p.click("Drain...")
	p.says("No healthy instance will be left")
	p.click("Drain")
	p.says("1 of 1 drained")
	p.says("Put back")
	p.click("Put back")
	p.says("1 instance, all healthy")

	engine.Docker("stop", id)
	t.Logf("a container that stops: gone after %v", p.says("Nothing here is called"))
	p.show("activity")
	p.says("shop-1 became unhealthy")
	p.says("shop-1 was drained")
	p.says("shop-1 was put back")
	p.says("shop-1 was removed: container ")
	testutil.Equal(t, value[bool](p, `window.loadedOnce`), true)
}

// The agent is killed and comes back: the page says so, keeps what it showed, allows no action meanwhile, and is live again.
func TestLive_AgentKilledAndBack(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("shop", "shop-1", "passing", "")
	p := newPage(t, a.url, "services/shop")
	p.says("1 instance, all healthy")
	a.kill()
	p.says("No answer from this agent since")
	p.says("1 instance, all healthy")
	p.until(`[...document.querySelectorAll("main button.button")].every((b) => b.disabled)`)
	a.start()
	p.until(`document.getElementById("offline").hidden`)
	a.service("shop", "shop-2", "passing", "")
	p.says("2 instances, all healthy")
}

// Somebody types while the fleet changes: text, cursor and focus stay.
func TestLive_TypingLosesNothing(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("shop", "shop-1", "passing", "")
	a.service("web", "web-1", "passing", "")
	p := newPage(t, a.url, "services")
	p.until(`document.querySelector("main input")`)
	value[bool](p, `document.querySelector("main input").focus(); true`)
	for i, letter := range []string{"s", "h", "o", "p"} {
		a.check("shop-1", []string{"critical", "passing"}[i%2], "")
		p.press(letter)
		p.says([]string{"down", "all healthy"}[i%2])
	}
	p.until(`document.activeElement.value === "shop" && document.activeElement.selectionStart === 4`)
	p.until(`![...document.querySelectorAll("main tbody a")].some((a) => a.innerText === "web")`)
}

// An instance that fails again and again is one entry of the history, not one for each turn.
func TestActivity_OneEntryForRepeatedFailures(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("shop", "shop-1", "critical", "")
	for range 3 {
		a.check("shop-1", "passing", "")
		a.check("shop-1", "critical", "")
	}
	a.check("shop-1", "passing", "")
	p := newPage(t, a.url, "activity")
	p.says("shop-1 became unhealthy 3 times since")
	p.says("shop-1 became healthy 2 times since") // before and after

	for _, id := range []string{"cart-1", "cart-2", "cart-1", "cart-2"} { // two replicas, deployed twice
		a.service("cart", id, "passing", "")
		a.check(id, "critical", "") // as a container does when it stops
		a.put("/v1/agent/service/deregister/"+id, nil)
	}
	p.says("cart-1 and cart-2 were registered 4 times in all since")
}

func TestActivity_ShowsFailoverAndReturn(t *testing.T) {
	t.Parallel()
	dc1, _ := federate(t)
	p := newPage(t, dc1.url, "activity?kind=health")
	dc1.put("/v1/agent/service/deregister/web-1", nil)
	p.says("web failed over: no local instance is healthy, so DNS tries dc2")
	dc1.service("web", "web-1", "passing", "")
	p.says("web came back: a local instance is healthy, so DNS no longer tries dc2")
	p.picture("activity-failover")
}
