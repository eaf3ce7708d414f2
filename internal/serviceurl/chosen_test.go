package serviceurl

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/choice"
)

func TestExplain_SaysWhatDNSChoseAndWhy(t *testing.T) {
	on := func(host int, meta ...string) *entry {
		e := at(host, fmt.Sprint("w", host), 8080)
		for pair := range slices.Chunk(meta, 2) {
			e.Service.Meta[pair[0]] = pair[1]
		}
		return e
	}
	backup, down := on(3, "dns_backup", "true"), checked(on(1), "up", "critical", "")
	failed := func(in *Input) { in.Rules.Failed = choice.NewHosts([]string{"h2"}) }
	holds := func(in *Input) { in.Rules.Hold, in.Rules.Now = time.Minute, time.Unix(1, 0) }
	lan := func(in *Input) { in.Interfaces = []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")} }
	dc2 := func(reachable bool, list ...*entry) func(*Input) {
		return func(in *Input) {
			in.Standbys = []choice.Standby{{Datacenter: "dc2", Entries: list, Reachable: reachable}}
		}
	}
	for _, c := range []struct {
		in    Input
		hosts string // of the A records
		texts []string
	}{
		{input(on(1), backup), "1", []string{"omits w3 on h3: backups wait"}},
		{input(down, backup), "3", []string{"returns the backups: w3 on h3"}},
		{input(on(2), backup).but(failed), "3", []string{"the backups", "omits w2 on h2: the host does not"}},
		{input(on(2)).but(failed), "2", []string{"Nothing else is left"}},
		{input(checked(on(2), "up", "critical", berth.OutputTimedOut)).but(holds), "2", []string{"holds w2 on h2"}},
		{input(on(1), on(2, "dns_prefer", "host")), "1", []string{"omits w2 on h2: this host has"}},
		{input(down, on(2, "dns_prefer", "host")), "2", []string{"no usable instance of its own"}},
		{input(on(2), on(200)).but(lan), "2 200", []string{"every request to 10.0.0.2. To spread"}},
		{input(on(2), on(3)).but(lan), "2 3", nil},
		{input(on(2), on(200)), "2 200", nil},
		{input(on(2), on(200, "dns_limit", "1")).but(lan), "2 200", []string{"1 of the 2 addresses"}},
		{input(on(1)).but(dc2(true, on(9))), "1", []string{"the name fails over to dc2"}},
		{input().but(dc2(true, on(9), backup)), "9", []string{"Failed over to dc2", "omits w3 on h3.dc2"}},
		{input(on(2)).but(failed).but(dc2(false, on(9))), "9", []string{"last known instances of dc2"}},
		{input(down).but(dc2(true)), "", []string{"no healthy instance in dc2 either"}},
	} {
		r := Explain(c.in)
		host := r.Clients[len(r.Clients)-1]
		hosts, texts := strings.ReplaceAll(strings.Join(host.A, " "), "10.0.0.", ""), slices.Concat(r.Notes, host.Choice)
		if hosts != c.hosts || !slices.EqualFunc(texts, c.texts, strings.Contains) {
			t.Errorf("got %s %q, want %s %q", hosts, texts, c.hosts, c.texts)
		}
	}
}

func TestExplain_LastKnownInstancesAreNotHealthy(t *testing.T) {
	for reachable, want := range map[bool]string{true: "1 0 passing critical", false: "0 1 unknown critical"} {
		in := input(checked(at(1, "w1", 8080), "up", "critical", ""))
		in.Standbys = []choice.Standby{{Datacenter: "dc2", Entries: []*entry{at(9, "w9", 8080)}, Reachable: reachable}}
		r := Explain(in)
		got := fmt.Sprintf("%d %d %s %s", r.Healthy, r.Unknown, r.Instances[0].Status, r.Instances[1].Status)
		if got != want {
			t.Errorf("reachable %v: got %s, want %s", reachable, got, want)
		}
	}
}
