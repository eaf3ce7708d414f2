package main

import (
	"net/http"
	"strings"
	"sync/atomic"

	"berth"
	"berth/internal/client"
)

// readerCommands need no token from a member of the group docker. The others keep to the HTTP port, where the agent's
// default token may allow more than the host's.
var readerCommands = []string{
	"catalog", "doctor", "explain", "history", "instances", "lookups", "members", "status", "ui",
}

// explainingRefusal runs a command. If that fails after ACLs have refused a request, it says how to get a token.
func (e *env) explainingRefusal(run func() int) int {
	var lacks, unknown atomic.Bool
	e.agent.Refused = func(text string) {
		lacks.Store(strings.Contains(text, "lacks permission") || text == berth.ErrPermissionDenied.Error())
		unknown.Store(strings.HasSuffix(text, "ACL not found"))
	}
	status := run()
	switch {
	case status == 0 || !lacks.Load() && !unknown.Load():
	case e.agent.Token == "":
		e.errorf("The request had no token.\n%s", client.TokenRemedy())
	case lacks.Load():
		e.errorf("On a server, `sudo berth acl token create` makes a token with other policies.")
	case !strings.HasPrefix(e.flags.Name(), "acl "): // there, the token that is not found may be an argument
		e.errorf("The token is unknown or has expired. `sudo berth acl token create` on a server makes a new one.")
	}
	return status
}

// warnOfHiddenContainers says that ACLs have filtered a list of containers. Root on a client has given no token, so a
// warning about one would mislead.
func (e *env) warnOfHiddenContainers() {
	if resp, err := e.agent.Open(e.ctx, http.MethodGet, "/v1/agent/version", nil, nil); err == nil {
		_ = resp.Body.Close()
		if resp.Header.Get(client.HeaderHostToken) != "" {
			e.errorf("A client shows only its own containers; a server shows those of all hosts.")
			return
		}
	}
	e.errorf("Warning: %s", client.WarningFiltered)
}

// explainNoKeys is for the commands that are silent about an empty list, unless ACLs may have emptied it.
func (e *env) explainNoKeys(found int) {
	if found == 0 && e.agent.Hidden.Load() {
		e.nothing("No keys.")
	}
}
