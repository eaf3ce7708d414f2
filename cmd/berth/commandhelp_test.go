package main

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestHelp_OfACommandOnATerminal(t *testing.T) {
	const hint = "Add -verbose to see -http-addr and the options for tokens and TLS."
	piped := berthCommand(t, nil, "", "help", "kv", "get").stdout
	mustShow(t, piped, "-ca-file", "-http-addr", "-token-file", "-stale")
	testutil.Equal(t, strings.Contains(piped, hint), false)
	for _, line := range []string{"help kv get", "kv get -h"} {
		brief := onTerminal(t, line)
		mustShow(t, brief, "-recurse", "HTTP API options: -datacenter", "-stale", hint)
		testutil.Equal(t, strings.Contains(brief, "-ca-file"), false)
		testutil.Equal(t, onTerminal(t, line+" -verbose"), piped)
	}
	testutil.Equal(t, onTerminal(t, "help -verbose kv get"), piped)
	mustShow(t, onTerminal(t, "help domain remove"), "HTTP API options: "+hint)
	testutil.Equal(t, strings.Contains(onTerminal(t, "help version"), hint), false)
}
