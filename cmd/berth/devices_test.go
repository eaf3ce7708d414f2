package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHelp_KeepsTheLinesOfAnExample(t *testing.T) {
	if help := onTerminal(t, "help notify test"); !strings.Contains(help, "\n\n    notify:\n      webhook: ") {
		t.Error(help)
	}
}

func TestServices_RegisterADevice(t *testing.T) {
	device := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" {
			http.NotFound(w, r)
		}
	}))
	defer device.Close()
	a := startLiveWith(t, "", "-dev")
	register := func(flags string) []string {
		port := device.Listener.Addr().(*net.TCPAddr).Port
		return strings.Fields(fmt.Sprintf("services register -name nas -address 127.0.0.1 -port %d %s", port, flags))
	}
	for flags, want := range map[string]string{
		"-check-http health": "such as /health", "-check-http ftp://x/": "such as /health", "-check-tcp 22": "takes no value",
		"-check-tcp -port 0": "add -port", "-hosts http://nas.lan": "not a host name",
		"-hosts nas.lan -address 127.0.0.314": "valid IP",
		"-check-tcp -address 127.0.0.1:80":    "port separately", "-hosts nas.lan -address http://127.0.0.1": "port separately",
	} {
		a.run(register(flags)...).mustSay(t, 1, want)
	}
	a.want(register("-check-tcp -port 1")...)
	a.want(register("")...)
	a.want("wait", "nas") // the check has followed the port
	a.want(register("-check-http /wrong -check-tcp")...)
	a.awaitOutput("404 Not Found", "instances", "nas", "-format", "json")
	a.want(register("-check-http /health -hosts nas.lan,files.lan")...)
	a.want("wait", "files.lan")
	a.run("explain", "nas.lan").mustSay(t, 0, "nas on n1")
	a.run("services", "deregister", "nas").mustSay(t, 1, "deregister -id nas")
	a.run("services", "deregister", "-name", "nas").mustSay(t, 0, "Deregistered")
}
