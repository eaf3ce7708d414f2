package explaincmd

import (
	"strings"
	"testing"

	"berth/cmd/berth/internal/cli"
	"berth/internal/testkit/testutil"
)

func TestWait_NamesOnlyAFewNames(t *testing.T) {
	for names, want := range map[string]string{"b a b": "a and b", "a b c d e f g": "a, b, c, d, e, and 2 more"} {
		var out, notes strings.Builder
		c := waitCommand{subject: subject{name: "web"}}
		c.report(&cli.Env{Stdout: &out, Stderr: &notes}, []candidate{{name: "web-1", inDNS: strings.Fields(names)}}, nil)
		testutil.Equal(t, out.String(), "web is healthy in DNS: web-1\n")
		testutil.Equal(t, notes.String(), "Note: its name in DNS is "+want+"\n")
	}
}

func TestWait_ANameThatIsLeftAloneIsNotInDNS(t *testing.T) {
	var out strings.Builder
	c := waitCommand{subject: subject{name: "Wiki.lan"}}
	c.report(&cli.Env{Stdout: &out}, []candidate{{name: "wiki-1"}}, nil, "wiki.lan")
	testutil.Equal(t, out.String(), "Wiki.lan does not lead to its healthy instances: wiki-1\n")
}
