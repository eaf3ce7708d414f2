package diagcmd

import (
	"errors"
	"net/http"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var notifySpecs = []cli.Spec{{
	Name: "notify test", Synopsis: "Send a test notification, and print the receiver's response",
	Help: `This host's agent sends a made-up critical problem, as it would a real one. Any host with a receiver
may become the sender, so test each. The exit status is 1 if the delivery fails.

To set a receiver, add this to /etc/berth/berth.yaml on each server, and run ` + "`berth reload`" + `:

  notify:
    webhook: https://alerts.example.com/berth
    format: json    # or slack, or ntfy

For a program, write command: [/usr/local/bin/page-me] in place of those two keys. It runs as the
agent's user, in a sandbox where /root and /home are hidden and most other directories are read-only.

If you have one server, give a client the receiver too, so that the loss of the server is reported.`,
	New: cli.Showing((*cli.FlagSet).HTTP, notifyTest),
}}

func notifyTest(e *cli.Env, args []string) int {
	if len(args) > 0 {
		return e.Errorf("Error: notify test takes no arguments; `berth help notify test` shows how to set a receiver")
	}
	result, err := e.Agent.Agent().TestNotification(e.Ctx)
	var refused *client.StatusError
	switch {
	case errors.As(err, &refused) && refused.Code == http.StatusBadRequest:
		return e.Errorf("Error: %s", refused.Text)
	case client.HasStatus(err, http.StatusNotFound):
		return e.Errorf("Error: the agent runs a version that cannot send a test: upgrade and restart it")
	case err != nil:
		return e.Errorf("Error: %v", err)
	}
	if e.Result(result); !result.Delivered {
		return e.Errorf("Error: not delivered: %s\nIf you change the section notify, run `berth reload` before the next test.",
			plain.Line(result.Response))
	}
	e.Printf("Delivered: %s", plain.Line(result.Response))
	return 0
}

// receiverText names the living hosts that announce a receiver.
func (o *overview) receiverText() string {
	switch {
	case o.Cluster.Receivers == nil:
		return "unknown"
	case len(o.Cluster.Receivers) == 0:
		return "no running host has a receiver; see `berth help notify test`"
	}
	return "a receiver is set on " + plain.Some(o.Cluster.Receivers, statusNames, plain.Line)
}
