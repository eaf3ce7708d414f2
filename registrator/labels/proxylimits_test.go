package labels

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"berth/internal/domains"
	"berth/internal/testkit/testutil"
)

// series joins n texts, in which # stands for their number.
func series(n int, text, separator string) string {
	var list []string
	for i := range n {
		list = append(list, strings.ReplaceAll(text, "#", fmt.Sprint(i)))
	}
	return strings.Join(list, separator)
}

func TestProxied_LimitsApplyBeforeExpanding(t *testing.T) {
	const router, combinations = "traefik.http.routers.r#.rule", "65536 combinations"
	hosts := func(n int) string { return "Host(" + series(n, "`h#.x`", ",") + ")" }
	product := hosts(130) + "&&(" + series(280, "Path(`/#`)", "||") + ")"
	huge := strings.Repeat("a", 9000)
	type labels = map[string]string
	for name, c := range map[string]struct {
		copies     int // of the labels
		labels     labels
		multiports string
		note       string
	}{
		"hosts by paths":     {copies: 700, labels: labels{router: product}, note: combinations},
		"hosts by negations": {copies: 9, labels: labels{router: hosts(300) + "||" + series(300, "!Host(`#`)", "||")}, note: combinations},
		"many hosts":         {copies: 100, labels: labels{router: hosts(700)}, note: "4096 names"},
		"long rule":          {copies: 2, labels: labels{router: huge}, note: "r0.rule and 1 more: not read, longer than 8 KiB"},
		"long site":          {copies: 1, labels: labels{"caddy": huge}, note: "label caddy: not read, longer than 8 KiB"},
		"long variable":      {multiports: huge, note: "env VIRTUAL_HOST_MULTIPORTS: not read, longer than 8 KiB"},
		"many sites":         {copies: 9, labels: labels{"caddy_#": series(700, "h#.x", " ")}, note: "4096 names"},
		"sites by paths": {copies: 9, note: combinations,
			labels: labels{"caddy_#": series(300, "h#.x", " "), "caddy_#.@m.path": series(300, "/#", " "), "caddy_#.handle": "@m"}},
		"aliases":        {multiports: "{a: &a {" + series(400, "/#", ",") + "}, " + series(400, "h#: *a", ",") + "}", note: combinations},
		"cyclic alias":   {multiports: "&a {a: *a}", note: combinations},
		"duplicate keys": {multiports: "{" + series(2000, "a", ",") + "}"},

		"one large rule":   {copies: 1, labels: labels{router: product}},
		"many plain rules": {copies: 700, labels: labels{router: hosts(2)}},
		"long other labels": {copies: 1,
			labels: labels{"other": huge, "caddy.respond": huge, "traefik.http.middlewares.a.basicauth.users": huge}},
	} {
		t.Run(name, func(t *testing.T) {
			f := testReader(t, func(o *Options) { o.Explicit = true })
			f.host.Domains = []domains.Domain{{Name: "example.com", ProxyLabels: true}}
			container := parse(t, "network web 172.18.0.2\nlabel caddy_99=wiki.example.com")
			container.ProxyEnv = labels{"VIRTUAL_HOST_MULTIPORTS": c.multiports}
			for label, value := range c.labels {
				for numbered := range strings.FieldsSeq(series(c.copies, label, " ")) {
					container.Labels[numbered] = value
				}
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			r := f.read(container)
			runtime.ReadMemStats(&after)
			if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 128 {
				t.Errorf("allocated %d MiB", mib)
			}
			if got := strings.Join(r.Dropped, "\n"); (got == "") != (c.note == "") || !strings.Contains(got, c.note) {
				t.Errorf("the notes are %.300q, want %q", got, c.note)
			}
			testutil.Equal(t, len(r.Proxied), 1)
		})
	}
}

func TestHosts_RulesCountForEachInstance(t *testing.T) {
	f := testReader(t, func(o *Options) { o.TraefikService = "traefik" })
	c := parse(t, "publish 80>80\npublish 81>81\nlabel SERVICE_NAME=web")
	c.Labels["traefik.http.routers.a.rule"] = "Host(`a.lan`)" + strings.Repeat(" ", 600<<10)
	r := f.read(c)
	if got := strings.Join(r.Dropped, "\n"); !strings.Contains(got, "Traefik's rules exceed 1 MiB") {
		t.Errorf("the notes are %q", got)
	}
	testutil.Equal(t, strings.Contains(fmt.Sprint(r.Instances[0].Definition.Meta), "a.lan.=traefik"), true)
}
