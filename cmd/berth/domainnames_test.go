package main

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

func TestDomain_ListAndRemoveHaveTheNames(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	whole, pending := labelKinds[0], labelKinds[3]
	var ops []berth.CatalogOp
	for name, kind := range map[string]labelKind{
		"wiki.example.com": whole, "new.example.com": pending, "shop.apps.example.com": whole, "blog.corp.lan": whole,
		"shy.corp.lan": labelKinds[4],
	} {
		ops = append(ops, labelled{labelKind: kind, service: name, host: name, address: "127.0.6.1"}.registration("h1"))
	}
	ops = append(ops, berth.CatalogOp{Register: &berth.Registration{Node: "h1", Address: "127.0.0.1",
		Service: &berth.ServiceInstance{Name: "nas", Meta: map[string]string{berth.MetaNames: "nas.example.com. nas.corp.lan."}}}})
	a.restoreCatalog(ops)
	for _, domain := range []string{"example.com", "apps.example.com", "corp.lan", "example.org"} {
		a.want("domain", "add", "-proxy-labels", domain)
	}

	type name struct{ Name, State string }
	listed, err := client.Decode[[]struct {
		Name               string
		ProxyLabels, Proof bool
		Names              []name
	}]([]byte(a.want("domain", "list", "-json")))
	testutil.NoError(t, err)
	testutil.Equal(t, []any{listed[0].Name, listed[0].ProxyLabels, listed[0].Proof}, []any{"apps.example.com", true, true})
	testutil.Equal(t, listed[2].Names, []name{
		{"nas.example.com", "taken"}, {"new.example.com", "waiting"}, {"shop.apps.example.com", "taken"}, {"wiki.example.com", "taken"},
	})
	testutil.Equal(t, listed[3].Names, []name{})
	testutil.Equal(t, strings.Contains(a.want("domain", "list"), "wiki"), false)

	const lost = "These names no longer lead to their services: "
	for _, step := range [][2]string{
		{"wiki.example.com", "wiki.example.com has not been added; `berth domain list` shows the domains.\n"},
		{"example.com", "Removed example.com.\n" + lost + "nas.example.com, new.example.com, wiki.example.com.\n"},
		{"corp.lan", "Removed corp.lan.\n" + lost + "blog.corp.lan, shy.corp.lan.\n"}, // SERVICE_HOSTS needs no domain below lan
		{"example.org", "Removed example.org.\n"},
	} {
		testutil.Equal(t, a.want("domain", "remove", step[0]), step[1])
	}
}

// A lookup may wait for an upstream that is down, which must not keep a domain from being removed.
func TestDomain_RemoveGoesByTheCatalogIfLookupsHang(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	a.restoreCatalog([]berth.CatalogOp{
		labelled{labelKind: labelKinds[0], service: "wiki.example.com", host: "wiki.example.com", address: "127.0.6.1"}.registration("h1"),
	})
	a.want("domain", "add", "-proxy-labels", "example.com")
	ended := make(chan struct{})
	defer close(ended)
	hanging := a.asOlderAgent(func(path string) {
		if strings.Contains(path, "/resolve") {
			<-ended
		}
	})
	testutil.Equal(t, hanging.want("domain", "remove", "example.com"),
		"Removed example.com.\nThese names no longer lead to their services: wiki.example.com.\n")
}
