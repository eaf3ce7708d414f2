package main

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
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
		"-hosts nas.lan -address 127.0.0.314": "valid IP", "-check-http -hosts nas.lan": "such as /health",
		"-check-tcp -address [::1]": "without brackets", "-check-tcp -address fe80::1%lo": "valid IP",
		"-check-tcp -name nas.lan": "one of the hosts", "-hosts nas.example.com": "`berth domain add example.com` on a server",
		"-check-tcp -address 127.0.0.1:80": "port separately", "-hosts nas.lan -address http://127.0.0.1": "port separately",
	} {
		a.run(register(flags)...).mustSay(t, 1, want)
	}
	file := filepath.Join(t.TempDir(), "printer.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("service: {name: printer, check: {http: health, interval: 1m}}"), 0o600))
	a.run("services", "register", file).mustSay(t, 0, "such as /health")
	a.run("validate", file).mustSay(t, 0, "such as /health")
	a.want(register("-check-tcp -port 1")...)
	a.want(register("")...)
	a.want("wait", "nas") // the check has followed the port
	a.want(register("-check-http /wrong -check-tcp")...)
	a.awaitOutput("404 Not Found", "instances", "nas", "-format", "json")
	a.want(register("-check-http /health -hosts nas.lan,files.lan")...)
	a.want("wait", "files.lan")
	a.run("explain", "nas.lan").mustSay(t, 0, "nas on n1")
	a.run(register("-check-tcp -name NAS")...).mustSay(t, 1, `has the ID "nas"`)
	a.run(register("-check-tcp")...).mustSay(t, 0, "it loses the name nas.lan")
	a.want("domain", "add", "example.com")
	a.run(register("-hosts nas.exmaple.com")...).mustSay(t, 1, "nor below an added one: example.com;")
	a.run("service", "register").mustSay(t, noCommand, "`berth services register`")
	a.run("services", "deregister", "nas").mustSay(t, 1, "deregister -id nas")
	a.run("services", "deregister", "-name", "nas").mustSay(t, 0, "Deregistered")
}

func TestServices_TheCommandForALostOneRegistersTheSame(t *testing.T) {
	a := startLiveWith(t, "", "-dev")
	registered := func() *berth.ServiceInstance {
		s := a.entries("nas")[0].Service
		s.CreateIndex, s.ModifyIndex = 0, 0
		return s
	}
	for _, flags := range [][]string{
		{"-socket", "/run/a b.sock"},
		{"-address", "::1", "-port", "5000", "-hosts", "nas.lan,*.nas.lan", "-tag", "-h", "-tag", "it's `a`,$b", "-tag", "",
			"-meta", "note=a=b c", "-tagged-address", "vpn=[::1]:81", "-tagged-address", "wan_ipv6=[::1]:82"},
	} {
		a.want(append([]string{"services", "register", "-name", "nas", "-id", "nas-1"}, flags...)...)
		before := registered()
		a.want("services", "deregister", "-id", "nas-1")
		a.want(testutil.ShellWords(t, "bash", problems.RegisterCommand(before))[1:]...)
		testutil.Equal(t, registered(), before)
	}
}

func TestServices_NotesOnADevice(t *testing.T) {
	const instance = `{"Node":{"Node":%q},"Service":{"ID":"nas","Service":"nas","Address":%q,"Port":80},"Checks":[%s]}`
	const check = `{"ServiceID":"nas"}`
	a := newFakeAgent(t, map[string]string{
		"PUT /v1/agent/service/register": "",
		"GET /v1/agent/resolve":          `{"Status":"NXDOMAIN"}`,
		"GET /v1/health/service/nas": "[" + fmt.Sprintf(instance, "same", "ds.local", check) + "," +
			fmt.Sprintf(instance, "old", "10.0.0.7", check) + "," + fmt.Sprintf(instance, "blind", "ds.local", "") + "]",
		"GET /v1/catalog/instances": `{"Nodes":[{"Node":"old","Status":"passing","Instances":[{"ID":"nas"}]}]}`,
	})
	environ := []string{"BERTH_HTTP_ADDR=" + a.URL, noColour}
	shown := onTerminal(t, "services register -name nas -address ds.local -port 80 -check-http /", environ...)
	mustShow(t, shown, "use -check-tcp", "DNS does not know ds.local", `old has registered it with the address "10.0.0.7"`,
		"blind has registered it without a check")
	testutil.Equal(t, strings.Count(shown, "Note:"), 2)
	mustShow(t, onTerminal(t, "services register -name nas -port 80 -check-tcp", environ...), "add -tag http")
	mustShow(t, onTerminal(t, "services deregister -id nas", environ...), "is registered on old, and not with this agent")
}

func TestServices_RegisterADeviceWithALogin(t *testing.T) {
	device := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer device.Close()
	a := startLiveWith(t, "", "-dev")
	register := func(flags string) []string { return strings.Fields("services register -name nas -port 80 " + flags) }
	check := "-check-http " + device.URL
	a.run(register("-check-tcp -check-accept-status 401")...).mustSay(t, 1, "needs -check-http")
	a.run(register(check+" -check-accept-status 4O1")...).mustSay(t, 1, `"4O1" is not an HTTP status`)
	a.run(register(check+" -check-accept-status 401 403")...).mustSay(t, 1, "take commas")
	a.want(register(check)...)
	a.awaitOutput("add 401 to -check-accept-status", "instances", "nas", "-format", "json")
	a.want(register(check + " -check-accept-status 401 -check-accept-status 302,403")...)
	a.want("wait", "nas")
	for name, text := range map[string]string{
		"a.yaml": `service: {name: yaml, check: {http: %q, interval: 1s, accept_status: [302, 400-403]}}`,
		"a.json": `{"service": {"name": "json", "check": {"HTTP": %q, "Interval": "1s", "AcceptStatus": 401}}}`,
		"a.hcl":  `service { name = "hcl" check { http = %q interval = "1s" accept_status = "2xx,401" } }`,
	} {
		file := filepath.Join(t.TempDir(), name)
		testutil.NoError(t, os.WriteFile(file, fmt.Appendf(nil, text, device.URL), 0o600))
		a.want("services", "register", file)
		a.want("wait", name[2:])
	}
}
