package state_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"

	"github.com/hashicorp/go-memdb"
)

// since returns the entries after number, oldest first, each as a line.
func (b *box) since(number uint64) (lines []string) {
	_, all := b.read().History(nil, berth.HistoryFilter{After: number})
	for _, e := range slices.Backward(all) {
		lines = append(lines, strings.Join(strings.Fields(fmt.Sprint(e.Kind, " ", e.Node, " ", e.ServiceID, " ", e.Before, ">", e.Status, " ", e.Text, " ", e.Cause, " ", e.By)), " "))
	}
	return lines
}

func (b *box) newest() uint64 {
	if _, all := b.read().History(nil, berth.HistoryFilter{}); len(all) > 0 {
		return all[0].Number
	}
	return 0
}

func TestHistory_OfAnInstance(t *testing.T) {
	b := newBox(t)
	service := func(port int, meta map[string]string) *berth.ServiceInstance {
		return &berth.ServiceInstance{ID: "a:shop_web_3:80", Name: "web", Address: "10.1.0.1", Port: port, Meta: meta}
	}
	check := func(id, status, output string) *berth.Check {
		return &berth.Check{CheckID: id, Name: "http", Status: status, Output: output, ServiceID: "a:shop_web_3:80"}
	}
	register := func(s *berth.ServiceInstance, checks ...*berth.Check) *berth.Registration {
		return &berth.Registration{Node: "a", SkipNodeUpdate: true, Service: s, Checks: checks}
	}
	maintenance := check(berth.ServiceMaintenancePrefix+"a:shop_web_3:80", berth.StatusCritical, "")
	maintenance.Notes, maintenance.Type, maintenance.By = "new disk", berth.CheckMaintenance, "me"
	longer := *maintenance
	longer.Until = int64(90 * time.Second)
	container := map[string]string{berth.MetaOwner: "engine/0123456789ab/2", berth.MetaContainer: "0123456789ab"}
	for _, step := range []struct {
		name string
		op   berth.CatalogOp
		want []string
	}{
		{"node", berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: "10.0.0.1"}, Origin: berth.Origin{Cause: berth.CauseGossip}},
			[]string{"registered a >passing 10.0.0.1 gossip"}},
		{"with a check that has no result yet", berth.CatalogOp{Register: register(service(80, nil), check("c", berth.StatusCritical, "")), Origin: berth.Origin{Cause: berth.CauseAPI, By: "me"}},
			[]string{"registered a a:shop_web_3:80 >critical 10.1.0.1:80 api me"}},
		{"first result", berth.CatalogOp{Register: register(nil, check("c", berth.StatusPassing, "200 OK"))},
			[]string{"health a a:shop_web_3:80 critical>passing http: 200 OK check"}},
		{"output alone", berth.CatalogOp{Register: register(nil, check("c", berth.StatusPassing, "200 OK\nhello"))}, nil},
		{"nothing new", berth.CatalogOp{Register: register(service(80, nil), check("c", berth.StatusPassing, "200 OK\nhello"))}, nil},
		{"another check", berth.CatalogOp{Register: register(nil, check("d", berth.StatusPassing, ""))}, nil},
		{"fails", berth.CatalogOp{Register: register(nil, check("c", berth.StatusCritical, "503\n\n\x1b[1mService\tUnavailable "+strings.Repeat("é", 200)))},
			[]string{"health a a:shop_web_3:80 passing>critical http: 503 [1mService Unavailable " + strings.Repeat("é", 82) + "… check"}},
		{"so does the other one", berth.CatalogOp{Register: register(nil, check("d", berth.StatusCritical, ""))}, nil},
		{"one recovers", berth.CatalogOp{Register: register(nil, check("c", berth.StatusPassing, ""))}, nil},
		{"the other one is better", berth.CatalogOp{Register: register(nil, check("d", berth.StatusWarning, "slow"))},
			[]string{"health a a:shop_web_3:80 critical>warning http: slow check"}},
		{"drained", berth.CatalogOp{Register: register(nil, maintenance), Origin: berth.Origin{Cause: berth.CauseAPI, By: "me"}},
			[]string{"drained a a:shop_web_3:80 warning>maintenance new disk api me"}},
		{"drained for longer", berth.CatalogOp{Register: register(nil, &longer)},
			[]string{"drained a a:shop_web_3:80 maintenance>maintenance new disk (for 1m30s) agent me"}},
		{"recovers meanwhile", berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a", CheckID: "d"}},
			[]string{"health a a:shop_web_3:80 warning>passing check"}},
		{"returned", berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a", CheckID: maintenance.CheckID}, Origin: berth.Origin{Text: "its time is over"}},
			[]string{"returned a a:shop_web_3:80 maintenance>passing its time is over agent"}},
		{"another port and container", berth.CatalogOp{Register: register(service(81, container), check("c", berth.StatusCritical, "wait")), Origin: berth.Origin{Cause: berth.CauseContainer}},
			[]string{"changed a a:shop_web_3:80 > container started again; address 10.1.0.1:81, was 10.1.0.1:80 container",
				"health a a:shop_web_3:80 passing>critical http: wait container"}},
		{"ended", berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a", ServiceID: "a:shop_web_3:80"}, Origin: berth.Origin{Cause: berth.CauseContainer, Text: "exited with code 137"}},
			[]string{"deregistered a a:shop_web_3:80 critical> exited with code 137 container"}},
		{"a name too long for the history", berth.CatalogOp{Register: &berth.Registration{Node: "a", SkipNodeUpdate: true, Service: &berth.ServiceInstance{ID: "x", Name: strings.Repeat("x", 300)}}}, nil},
		{"refused", berth.CatalogOp{Register: register(nil, check("c", berth.StatusPassing, ""))}, nil},
	} {
		last := b.newest()
		b.ops(step.op)
		if got := b.since(last); !slices.Equal(got, step.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", step.name, strings.Join(got, "\n"), strings.Join(step.want, "\n"))
		}
	}
}

// A host that falls silent is one entry, however many services it has.
// A container that has stopped also fails its other checks, later. Of a check that passes, the page itself says nothing new.
func TestHistory_SaysTheCause(t *testing.T) {
	b := newBox(t)
	check := func(kind, status, output string) {
		b.register(&berth.Registration{Node: "a", SkipNodeUpdate: true, Check: &berth.Check{CheckID: kind, Type: kind, Name: "Service 'web' check", ServiceID: "web",
			Status: status, Output: output}})
	}
	b.register(&berth.Registration{Node: "a", Address: "10.0.0.1", Service: &berth.ServiceInstance{ID: "web", Name: "web"}})
	check(berth.CheckHTTP, berth.StatusCritical, "")
	last := b.newest()
	check(berth.CheckHTTP, berth.StatusPassing, "HTTP GET http://10.0.0.1/: 200 OK Output: <html>")
	check(berth.CheckDocker, berth.StatusCritical, "exited")
	check(berth.CheckHTTP, berth.StatusCritical, "Get http://10.0.0.1/: connection refused")
	b.ops(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a", ServiceID: "web"}, Origin: berth.Origin{Cause: berth.CauseContainer}})
	testutil.Equal(t, b.since(last), []string{"health a web critical>passing 200 OK check", "health a web passing>critical exited check",
		"deregistered a web critical> exited container"})
}

func TestHistory_OfAHost(t *testing.T) {
	b := newBox(t)
	b.fill()
	serf := func(status, output string) berth.CatalogOp {
		return berth.CatalogOp{Origin: berth.Origin{Cause: berth.CauseGossip}, Register: &berth.Registration{Node: "a", SkipNodeUpdate: true,
			Check: &berth.Check{CheckID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: status, Output: output}}}
	}
	for _, step := range []struct {
		do   func()
		want []string
	}{
		{func() { b.ops(serf(berth.StatusCritical, "silent")) }, []string{"health a passing>critical silent gossip"}},
		{func() { b.ops(serf(berth.StatusPassing, "alive")) }, []string{"health a critical>passing alive gossip"}},
		{func() { b.register(&berth.Registration{Node: "a", Address: "10.0.0.9"}) }, []string{"changed a > address 10.0.0.9, was 10.0.0.1 agent"}},
		{func() { b.txn(berth.TxnOp{Node: &berth.TxnNodeOp{Verb: "delete", Node: berth.Node{Name: "a"}}}) },
			[]string{"deregistered a passing> with 2 instances api"}},
		{func() { // a transaction that fails leaves nothing
			b.txn(berth.TxnOp{Node: &berth.TxnNodeOp{Verb: "delete", Node: berth.Node{Name: "b"}}}, berth.TxnOp{Node: &berth.TxnNodeOp{Verb: "get", Node: berth.Node{Name: "a"}}})
		}, nil},
	} {
		last := b.newest()
		step.do()
		if got := b.since(last); !slices.Equal(got, step.want) {
			t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(step.want, "\n"))
		}
	}
}

func TestHistory_Filter(t *testing.T) {
	b := newBox(t)
	b.register(&berth.Registration{Node: "app-1", Address: "10.0.0.1", Service: &berth.ServiceInstance{ID: "app-1:shop:80", Name: "web",
		Meta: map[string]string{berth.MetaContainer: "0123456789ab"}}})
	b.register(&berth.Registration{Node: "app-2", Address: "10.0.0.2", Service: &berth.ServiceInstance{ID: "db", Name: "db"}})
	b.register(&berth.Registration{Node: "app-1", Address: "10.0.0.9"}) // concerns all that is on the node
	for about, want := range map[string][]string{
		"": {"app-1", "app-1:shop:80", "app-2", "db", "app-1"}, "WEB": {"app-1:shop:80", "app-1"}, "app-1": {"app-1", "app-1:shop:80", "app-1"},
		"shop": {"app-1:shop:80", "app-1"}, "0123": {"app-1:shop:80", "app-1"}, "0123456789abcdef": {"app-1:shop:80", "app-1"}, "012": nil, "db": {"db"}, "app": nil,
	} {
		_, all := b.read().History(nil, berth.HistoryFilter{About: about})
		var got []string
		for _, e := range slices.Backward(all) {
			got = append(got, cmp.Or(e.ServiceID, e.Node))
		}
		if !slices.Equal(got, want) {
			t.Errorf("about %q: %v, want %v", about, got, want)
		}
	}
	if _, all := b.read().History(nil, berth.HistoryFilter{Since: time.Unix(1, 0)}); len(all) > 0 {
		t.Errorf("since later: %v", all)
	}
}

// The history is bounded, and a reader keeps what it has.
func TestHistory_KeepsTheLastOnes(t *testing.T) {
	const kept = 10_000
	b := newBox(t)
	b.register(&berth.Registration{Node: "a", Address: "10.0.0.1"})
	ws := memdb.NewWatchSet()
	early := b.read()
	_, before := early.History(ws, berth.HistoryFilter{})
	var ops []berth.CatalogOp
	for i := range kept + 5 {
		ops = append(ops, berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: fmt.Sprint("10.0.1.", i%2)}})
	}
	b.ops(ops...)
	index, all := b.read().History(nil, berth.HistoryFilter{})
	if len(all) != kept || index != b.index || all[0].Number != all[kept-1].Number+kept-1 {
		t.Errorf("%d entries at index %d, newest %d, oldest %d", len(all), index, all[0].Number, all[len(all)-1].Number)
	}
	if !hasFired(ws) {
		t.Error("who waits for an entry was not woken")
	}
	_, again := early.History(nil, berth.HistoryFilter{})
	testutil.Equal(t, len(again), len(before))
	testutil.Equal(t, *again[0], *before[0])
}

// A container that crashes all the time does not push out the other entries. A server that was restored from a snapshot has
// the same ones.
func TestHistory_OfACrashLoop(t *testing.T) {
	b, restored := newBox(t), newBox(t)
	b.register(&berth.Registration{Node: "a", Address: "10.0.0.1", Service: &berth.ServiceInstance{ID: "web", Name: "web"}})
	for i := range 3000 {
		crash := &berth.Registration{Node: "a", Address: "10.0.0.1", Service: &berth.ServiceInstance{ID: "crash", Name: "crash", Port: 1000 + i}}
		b.register(crash)
		if i == 1000 {
			l := state.NewLoader(func(state.Commit) {})
			for rec := range b.read().Records() {
				testutil.NoError(t, l.Add(rec))
			}
			restored.s, restored.index = l.Done(b.index), b.index
		} else if i > 1000 {
			restored.register(crash)
		}
	}
	_, web := b.read().History(nil, berth.HistoryFilter{About: "web"})
	_, all := b.read().History(nil, berth.HistoryFilter{})
	if len(web) != 1 || len(all) < 100 || len(all) > 1000 || all[0].Text != "address port 3999, was port 3998" {
		t.Errorf("%d entries about the quiet service, %d in all, the newest is %+v", len(web), len(all), all[0])
	}
	testutil.Equal(t, restored.read().Hash(), b.read().Hash())
}
