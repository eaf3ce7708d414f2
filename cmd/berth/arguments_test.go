package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/testkit/testutil"
)

func parseLine(name string, line []string) (args, flags []string, err error) {
	all := specs()
	s := all[slices.IndexFunc(all, func(s cli.Spec) bool { return s.Name == name })]
	f := cli.NewFlagSet(name, s.New())
	args, err = s.Parse(f, line)
	f.Visit(func(x *flag.Flag) { flags = append(flags, x.Name) })
	return args, flags, err
}

func TestFlagsAfterArguments(t *testing.T) {
	for _, x := range [][3]string{ // the command, its line, and the arguments and flags in that
		{"explain", "web --json -node n1", "[web] [json node]"},
		{"resolve", "web -tcp SRV", "[web SRV] [tcp]"},
		{"event", "v2 -name deploy", "[v2] [name]"},
		{"kv put", "k -5", "[k -5] []"},
		{"kv put", "k -flags", "[k -flags] []"},
		{"kv put", "k --", "[k --] []"},
		{"kv put", "k -5 -flags 3", "[k -5] [flags]"},
		{"kv put", "k - -cas", "[k -] [cas]"},
		{"kv put", "k -cas -- -v", "[k -v] [cas]"},
		{"kv delete", "-- k -recurse", "[k -recurse] []"},
		{"drain", "-- -web -yes", "[-web] [yes]"},
		{"lock", "p echo -n 2", "[p echo -n 2] []"},
		{"exec", "ls -node x", "[ls -node x] []"},
		{"watch", "find -type f", "[find -type f] []"},
		{"join", "a -wan", "[a -wan] []"},
		{"members", "x -wan", "[x -wan] []"},
		{"rtt", "a -wan", "[a] [wan]"},
		{"rtt", "a -b", "[a -b] []"},
		{"acl explain", "key:read -json", "[key:read -json] []"},
		{"acl explain", "acl:read -json", "[acl:read] [json]"},
		{"services register", "a.json -token t", "[a.json] [token]"},
	} {
		args, flags, err := parseLine(x[0], strings.Fields(x[1]))
		if got := fmt.Sprint(args, flags); err != nil || got != x[2] {
			t.Errorf("%q: got %s, %v", x, got, err)
		}
	}
}

// A line that package flag reads as a key and at most one value keeps that meaning.
func FuzzArguments(f *testing.F) {
	f.Add("-cas k -flags")
	f.Add("k -5 -- -cas")
	f.Fuzz(func(t *testing.T, text string) {
		put, _ := findSpec("kv put")
		line, before := strings.Split(text, " "), cli.NewFlagSet(put.Name, put.New())
		args, _, err := parseLine("kv put", line)
		if before.Parse(line) == nil && before.NArg() <= 2 && (err != nil || !slices.Equal(args, before.Args())) {
			t.Errorf("got %q, %v; want %q", args, err, before.Args())
		}
	})
}

func TestDurationFlags_TakeDays(t *testing.T) {
	for _, s := range specs() {
		cli.NewFlagSet(s.Name, s.New()).VisitAll(func(f *flag.Flag) {
			if f.Value.Set(time.Hour.String()) == nil && f.Value.Set("1d") != nil {
				t.Errorf("%s -%s takes hours, but no days", s.Name, f.Name)
			}
		})
	}
	a := newFakeAgent(t, map[string]string{"GET /v1/catalog/changes?since=36h0m0s": "[]"})
	testutil.Equal(t, a.ask(t, "history", "-since", "1d12h").status, 0)
}

func TestSuggestions(t *testing.T) {
	a := startLive(t)
	a.want("services", "register", "-name", "nonet", "-port", "80")
	a.awaitOutput("nonet", "catalog", "services")
	const service = `did you mean "nonet"?`
	for _, x := range []struct {
		line   string
		status int
		want   string
	}{
		{"services list", 1, "`berth instances`"},
		{"ls -a", 127, "`berth instances`"},
		{"kv set a b", 127, "`berth kv put`"},
		{"kv rm a", 1, "`berth kv delete`"},
		{"kv bogus", 1, "`berth kv -help`"},
		{"restore", 127, "`berth snapshot restore`"},
		{"kv get a --rec", 1, "mean -recurse?"},
		{"instances -dc=dc2", 1, "mean -datacenter?"},
		{"monitor -json", 1, "mean -log-json?"},
		{"members x -wan", 0, `ignored "x"`},
		{"kv put k -cas", 0, "-cas was taken as an argument"},
		{"instances nonex", 0, service},
		{"history nonex -json", 0, service},
		{"drain nonex", 1, service},
		{"wait nonex -timeout 1ns", 1, service},
		{"failover -remove nonex", 0, service},
		{"catalog nodes -service nonex", 0, service},
		{"watch -type service -service nonex", 0, service},
		{"maint -enable -service nonex", 1, service},
		{"services deregister -id nonex", 1, service},
		{"resolve nonex.service.consul -dns-addr " + fakeDNS(t), 1, service},
	} {
		r := a.run(strings.Fields(x.line)...)
		if r.status != x.status || !strings.Contains(r.stderr, x.want) || strings.Count(r.stderr, "\n") > 3 {
			t.Errorf("%s: got %+v, want status %d and %s", x.line, r, x.status, x.want)
		}
	}
}

func TestSuggestions_NoneForAHostOrContainer(t *testing.T) {
	a := newFakeAgent(t, map[string]string{
		"GET /v1/catalog/changes":   `[]`,
		"GET /v1/catalog/services":  `{"web": []}`,
		"GET /v1/catalog/instances": `{"Nodes": [{"Node": "web1"}, {"Node": "h", "Instances": [{"ID": "h:web2:80"}]}]}`,
	})
	for line, want := range map[string]bool{
		"history web1": false, "history web2": false, "history web3": true, "instances WEB1": false,
	} {
		if r := a.ask(t, strings.Fields(line)...); strings.Contains(r.stderr, "did you mean") != want {
			t.Errorf("%s: got %+v", line, r)
		}
	}
}
