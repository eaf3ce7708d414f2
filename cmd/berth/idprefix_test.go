package main

import (
	"strings"
	"testing"

	"berth/registrator/enginetest"
)

// serve starts a container whose ID begins with id, and waits for its service.
func (h *waitHost) serve(id, name, service string) {
	h.engine.Run(enginetest.Container{
		ID: id + strings.Repeat("0", 64-len(id)), Name: name, Exposed: []string{"80/tcp"},
		Labels: map[string]string{"SERVICE_NAME": service},
	})
	h.awaitOutput(service, "catalog", "services")
}

func (r result) mustNotSay(t *testing.T, text string) {
	t.Helper()
	if strings.Contains(r.stdout+r.stderr, text) {
		t.Errorf("want no %q, got:\n%s%s", text, r.stdout, r.stderr)
	}
}

func TestIDPrefix_NamesWin(t *testing.T) {
	h := startWaitHost(t, "")
	h.serve("db12", "billing", "billing")
	commands := [][]string{{"explain"}, {"drain", "-yes"}}
	for _, command := range append(commands, []string{"explain", "-node", "n1"}) {
		h.run(append(command, "db")...).mustNotSay(t, "billing")
		for _, prefix := range []string{"db1", "db1200000000"} {
			h.run(append(command, prefix)...).mustSay(t, 0, "billing")
		}
	}

	h.engine.Run(enginetest.Container{Name: "mute", Labels: map[string]string{"SERVICE_NAME": "db1"}})
	h.awaitOutput("mute", "explain")
	for _, command := range commands {
		h.run(append(command, "db1")...).mustNotSay(t, "billing")
	}

	h.catalogPut("register", `{"Node":"h2","Address":"127.0.0.1","Service":{"Service":"db12"}}`)
	h.run("drain", "-yes", "-node", "n1", "db12").mustNotSay(t, "billing")
	h.run("explain", "db12").mustNotSay(t, "billing")

	h.serve("01", "db-1", "db")
	h.serve("02", "dbadmin", "admin")
	r := h.run("explain", "db")
	r.mustSay(t, 0, "Container: db-1", "Service: db.service.consul")
	r.mustNotSay(t, "billing")
	r.mustNotSay(t, "dbadmin")
	h.run("explain", "dbad").mustSay(t, 0, "Container: dbadmin", "Service: admin.service.consul")
}
