package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func TestExplain_URLs(t *testing.T) {
	a := startWaitHost(t, "", "-docker-traefik-service", "traefik")
	port, other, gateway := listening(t), listening(t), listening(t)
	run := func(container, service string, port int, more ...string) {
		labels := map[string]string{
			"SERVICE_NAME": service, "SERVICE_IP": "127.0.0.1", "SERVICE_PORT": fmt.Sprint(port), "SERVICE_TAGS": "http",
		}
		for _, label := range more {
			key, value, _ := strings.Cut(label, "=")
			labels[key] = value
		}
		a.engine.Run(enginetest.Container{Name: container, Exposed: []string{"80/tcp"}, Labels: labels})
		a.awaitOutput("Instances:", "explain", container)
	}
	run("wiki-1", "wiki", port, "SERVICE_HOSTS=wiki.lan,*.wiki.lan,exact.apps.lan,xn--bcher-kva.lan")
	run("caddy", "berth-gateway", gateway, "SERVICE_HOSTS=*.apps.lan", "SERVICE_PROTOCOL=https")
	run("blog-1", "blog", port, "traefik.http.routers.b.rule=Host(`blog.lan`)")
	run("slash", "team/app", port)
	register := func(service, address string, port int) {
		a.catalogPut("register", fmt.Sprintf(
			`{"Node":"n%d","Address":%q,"Service":{"Service":%q,"Port":%[1]d,"Tags":["http","gateway"]}}`, port, address, service))
	}
	register("shop", "127.0.0.1", port)
	register("shop", "127.0.0.2", other)
	register("unresolved", "127.0.0.1", port)
	register("closed", "127.0.0.1", testutil.FreePort(t))
	register("wiki.lan:80", "127.0.0.1", port)

	const wiki, secret = "Service: wiki.service.consul", "hunter2"
	check := func(arg string, status int, want ...string) {
		t.Run(arg, func(t *testing.T) {
			r := a.run(append([]string{"explain"}, strings.Fields(arg)...)...)
			r.mustSay(t, status, want...)
			r.mustNotSay(t, secret)
		})
	}
	check("HTTPS://me:"+secret+"@Wiki.LAN.:8443/%zz?key="+secret+"#x", 0, "Name: wiki.lan Leads to: wiki (", wiki)
	check("wiki.lan/app.service.ts", 0, wiki)
	check("http://wiki.service.consul:8080/x", 0, wiki)
	check("wiki:8080", 0, wiki)
	check("http://wik", 1, `No container "wik"`)
	check("wiki.lan:80", 0, "Service: wiki.lan:80.service.consul")
	check("team/app", 0, "Service: team-app.service.consul")
	check("a.b.wiki.lan", 0, "Matches: *.wiki.lan", fmt.Sprint("http://a.b.wiki.lan:", port))
	check("https://BÜcher.lan/", 0, "Name: xn--bcher-kva.lan", wiki)
	check("http://b%C3%BCcher.lan", 0, wiki)
	check("bu\u0308cher.lan.", 0, wiki)
	check("a_b.bücher.org", 1, "`berth domain add xn--bcher-kva.org`", "`berth resolve a_b.xn--bcher-kva.org`")
	check("exact.apps.lan", 0, "Leads to: wiki (")
	check("http.exact.apps.lan", 0, "Matches: exact.apps.lan")
	check("blue.exact.apps.lan", 1, "Cannot trace")
	check("blog.lan", 0, "Then to: blog Missing: A healthy instance of traefik")
	check("wiki.apps.lan", 0, "Leads to: berth-gateway (", "Then to: wiki Missing: The tag gateway", wiki)
	check("none.apps.lan", 1, "Missing: A service none")
	check("a.shop.apps.lan", 1, "Missing: A single label")
	check("unresolved", 0, "No URL:", "unresolved.apps.lan does not resolve")
	check("closed", 0, "No URL:", "no instance behind it")
	check("https://me:"+secret+"@wiki.example.com/", 1, "`berth domain add -proxy-labels example.com`")
	a.run("domain", "add", "example.com").mustSay(t, 0)
	a.awaitOutput("example.com", "domain", "list")
	check("a.b.example.com", 1, "`berth domain add -proxy-labels example.com`", "SERVICE_HOSTS=a.b.example.com", "SERVICE_NAME")
	check("example.org", 1, "-proxy-labels DOMAIN")
	check("shop.co.uk", 1, "co.uk is a public suffix", "www.shop.co.uk", "`berth domain add -proxy-labels shop.co.uk`")
	a.run("domain", "add", "duckdns.org").mustSay(t, 0, "Warning: duckdns.org is a public suffix")
	a.awaitOutput("duckdns.org", "domain", "list")
	check("wiki.me.duckdns.org", 1, "`berth domain add -proxy-labels me.duckdns.org`")
	check("http://127.0.0.1:80", 1, "It is an address")
	check("https://me:"+secret+"/x@wiki.lan", 1, "no valid URL")
	check("https://me:"+secret+"@wiki.lan wiki", 1, "name one")

	a.wait("exact.apps.lan").mustSay(t, 0, "healthy in DNS: n1:wiki-1:80")

	shop := fmt.Sprint("https://shop.apps.lan:", gateway)
	r := a.run("explain", shop)
	r.mustSay(t, 0, "URL: "+shop+" Gateway: "+shop)
	r.mustNotSay(t, "No URL")
	r.mustNotSay(t, "Missing")

	// People get the best URL first, and scripts the one that they have always got.
	best, own := fmt.Sprint("http://wiki.lan:", port), fmt.Sprint("http://wiki.service.consul:", port)
	mustShow(t, onTerminal(t, "explain wiki", append(a.environ(), noColour)...), "URL: "+best, "Also at: "+own)
	a.run("explain", "wiki").endsWith(t, "URL: "+own)
	var got struct {
		Host     struct{ Service string }
		Services []struct {
			URL  string
			URLs []struct{ URL string }
		}
	}
	testutil.NoError(t, json.Unmarshal([]byte(a.run("explain", "-format", "json", best).stdout), &got))
	testutil.Equal(t, []string{got.Host.Service, got.Services[0].URL, got.Services[0].URLs[0].URL}, []string{"wiki", own, best})
}
