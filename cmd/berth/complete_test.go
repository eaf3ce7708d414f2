package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

func newCompletionAgent(t *testing.T) *fakeAgent {
	return newFakeAgent(t, map[string]string{
		"GET /v1/catalog/services":    `{"web": [], "odd $(echo x);'": [], "-force": [], "line\nbreak": []}`,
		"GET /v1/catalog/nodes":       `[{"Node": "host-1"}, {"Node": "host-2"}]`,
		"GET /v1/catalog/datacenters": `["east", "west"]`,
		"GET /v1/catalog/instances":   `{"Nodes": [{"Node": "host-2", "Instances": [{"ID": "host-2:web-1:80"}]}]}`,
		"GET /v1/agent/explain":       `[{"Name": "/worker"}]`,
		"GET /v1/agent/services":      `{"host-1:db:5432": {}}`,
	})
}

func TestComplete_Candidates(t *testing.T) {
	a := newCompletionAgent(t)
	absent := fmt.Sprint("127.0.0.1:", testutil.FreePort(t))
	for line, want := range map[string]string{
		"doc":                               "doctor",
		"kv p":                              "put",
		"help snapshot s":                   "save",
		"nothing ":                          "",
		"members --det":                     "--detailed",
		"doctor -format ":                   "json|pretty",
		"acl token create -format=s":        "-format=secret",
		"explain w":                         "web|web-1|worker",
		"explain web ":                      "",
		"drain -node host-1 web w":          "web|worker",
		"lookups ":                          `odd\ \$\(echo\ x\)\;\'|web`,
		`lookups "o`:                        "",
		"lookups -- -":                      "-force",
		"catalog nodes -stale -service w":   "web",
		"catalog services -datacenter ":     "east|west",
		"failover web east w":               "west",
		"remove h":                          "host-1|host-2",
		"resolve w":                         "web.service.consul",
		"exec ls -":                         "",
		"agent -node ":                      "",
		"agent -config-file complete_t":     "complete_test.go",
		"remove -http-addr=$ABSENT h":       "",
		"remove -http-addr $PRESENT host-1": "host-1",
	} {
		vars := []string{"BERTH_HTTP_ADDR=" + a.URL, "PRESENT=" + a.URL, "ABSENT=" + absent, "COMP_LINE=berth " + line}
		r := berthCommand(t, vars, "")
		got := strings.ReplaceAll(strings.TrimSpace(r.stdout), "\n", "|")
		if got != want || r.stderr != "" || r.status != 0 {
			t.Errorf("berth %s<Tab>: %+v, want %q", line, r, want)
		}
	}
	berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.URL, "COMP_LINE=berth leave "}, "", "leave")
	for _, request := range a.asked() {
		if !strings.HasPrefix(request, "GET ") {
			t.Errorf("completion has sent %s", request)
		}
	}
}

// Real bash gets Tab on a terminal, and then prints the words that the completed line has.
func TestComplete_InBash(t *testing.T) {
	home := filepath.Join(t.TempDir(), "my home")
	testutil.NoError(t, os.MkdirAll(filepath.Join(home, "back ups"), 0o755))
	testutil.NoError(t, copyProgram(os.Args[0], filepath.Join(home, "berth")))
	testutil.NoError(t, os.WriteFile(filepath.Join(home, "back ups/1.snap"), nil, 0o600))
	const show = `berth() { local IFS='|'; echo "$*"; }`
	testutil.NoError(t, os.WriteFile(filepath.Join(home, ".bashrc"), []byte(show), 0o600))
	screen, keyboard := terminal(t)
	bash := exec.CommandContext(t.Context(), "bash", "-c", "./berth -autocomplete-install >&2 && exec bash -i")
	bash.Env = append(os.Environ(), "HOME="+home, "TERM=dumb", "BERTH_HTTP_ADDR="+newCompletionAgent(t).URL)
	bash.Dir, bash.Stdin, bash.Stderr = home, screen, screen
	bash.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	var keys, want strings.Builder
	for typed, words := range map[string]string{
		"doct\t-format=j\t":         "doctor|-format=json",
		"explain web-\t":            "explain|web-1",
		"lookups o\t":               "lookups|odd $(echo x);'",
		"lookups 'w\t":              "lookups|web",
		"maint -service host-1:\t":  "maint|-service|host-1:db:5432",
		"snapshot restore ~/ba\t\t": "snapshot|restore|" + home + "/back ups/1.snap",
	} {
		keys.WriteString("berth " + typed + "\n")
		want.WriteString(words + "\n")
	}
	_, err := keyboard.WriteString(keys.String() + "exit\n\x04")
	testutil.NoError(t, err)
	out, err := bash.Output()
	testutil.NoError(t, err)
	if !strings.HasSuffix(string(out), want.String()) { // the system's bashrc may greet the user
		t.Errorf("the completed lines are\n%s\nwant\n%s", out, &want)
	}
}
