package registrator_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

var newAddress = netip.MustParseAddr("172.20.0.2")

// withBridge runs a test on an engine that has the network app.
func withBridge(t *testing.T, test func(*testing.T, *harness)) {
	prepare := func(e *enginetest.Engine) {
		e.SetResponse("/networks", `[{"Id": "app", "Name": "app", "Driver": "bridge", "IPAM": {"Config": [{"Subnet": "172.20.0.0/16"}]}}]`)
		e.SetResponse("/networks/app", `{"Id": "app", "Driver": "bridge"}`)
	}
	bubble(t, prepare, nil, test)
}

// runUnannounced starts a container at newAddress without an event. It is in app, and in one more network.
func (h *harness) runUnannounced(other string) string {
	h.eng.Silence(true)
	defer h.eng.Silence(false)
	id := h.eng.Run(enginetest.Container{Name: other, NetworkMode: "app", Networks: map[string]enginetest.Network{
		"app": {ID: "app", IP: newAddress.String()}, other: {ID: other, IP: "172.21.0.2"}}})
	h.eng.SetResponse("/networks/app", fmt.Sprintf(`{"Id": "app", "Containers": {%q: {"IPv4Address": "%s/16"}}}`, id, newAddress))
	return id
}

// meet returns what is known of a client after AwaitContainer, and for how long that has waited.
func (h *harness) meet(ip netip.Addr) string {
	began := time.Now()
	h.reg.AwaitContainer(ip)
	if networks := h.reg.Networks(ip); networks != "" {
		return fmt.Sprintf("in %s after %v", networks, time.Since(began))
	}
	guess, unsure := h.reg.GuessNetwork(ip)
	return fmt.Sprintf("guessed %q, unsure %v, after %v", guess, unsure, time.Since(began))
}

func TestNewcomer_IsKnownWithoutItsEvent(t *testing.T) {
	withBridge(t, func(t *testing.T, h *harness) {
		for _, other := range []string{"db", "mail"} {
			id := h.runUnannounced(other)
			testutil.Equal(t, h.reg.Networks(newAddress), "")
			testutil.Equal(t, h.meet(newAddress), "in app "+other+" after 0s")

			release := h.eng.HangInspect(id) // the next container gets the address before this inspect ends
			defer release()
			h.pass(time.Second)
			h.eng.Die(id, 0, false)
			h.pass(time.Millisecond)
		}
	})
}

func TestNewcomer_OtherClientsNeverWait(t *testing.T) {
	withBridge(t, func(t *testing.T, h *harness) {
		defer h.eng.HangInspect("")()
		h.runUnannounced("db")
		for _, client := range []string{"192.0.2.77", "172.20.0.1", "127.0.0.1", "172.20.0.9"} { // no container has the last
			testutil.Equal(t, h.meet(netip.MustParseAddr(client)), `guessed "", unsure false, after 0s`)
		}
		testutil.Equal(t, h.meet(netip.Addr{}), `guessed "", unsure false, after 0s`)
	})
}

func TestNewcomer_WaitsOnceForAnEngineThatHangs(t *testing.T) {
	withBridge(t, func(t *testing.T, h *harness) {
		release := h.eng.HangInspect("")
		h.runUnannounced("db")
		testutil.Equal(t, h.meet(newAddress), `guessed "app", unsure false, after 1.5s`)
		testutil.Equal(t, h.meet(newAddress), `guessed "app", unsure false, after 0s`)
		release()
		h.pass(time.Millisecond)
		testutil.Equal(t, h.meet(newAddress), "in app db after 0s")
	})
}

func TestNewcomer_DoesNotWaitForAnEngineThatIsDown(t *testing.T) {
	withBridge(t, func(t *testing.T, h *harness) {
		h.eng.Down()
		h.pass(time.Second)
		testutil.Equal(t, h.meet(newAddress), `guessed "app", unsure false, after 0s`)
	})
}

func TestNewcomer_AStepOfBuildKitDoesNotWait(t *testing.T) {
	withBridge(t, func(t *testing.T, h *harness) {
		h.eng.SetResponse("/networks/app", `{"Id": "app", "Containers": {"sandbox": {"IPv4Address": "172.20.0.2/16"}}}`)
		testutil.Equal(t, h.meet(newAddress), `guessed "", unsure false, after 0s`)
	})
}

// At boot, the engine accepts connections, and responds only when it has started all containers.
func TestNewcomer_WaitsForAConnectionOnlyAtTheAgentsStart(t *testing.T) {
	withBridge(t, func(t *testing.T, h *harness) {
		defer h.eng.HangList()()
		h.end()
		h = startHarness(t, h.eng, nil)
		defer h.end()
		testutil.Equal(t, h.meet(newAddress), `guessed "app", unsure false, after 1.5s`)
		testutil.Equal(t, h.meet(newAddress.Next()), `guessed "app", unsure false, after 0s`)
	})
}
