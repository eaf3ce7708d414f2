package redact_test

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/internal/text/redact"
)

func TestURL(t *testing.T) {
	for url, want := range map[string][2]string{ // by URL, and by Text
		"tcp://[fe80::1%eth0]:53":   {"tcp://[fe80::1%eth0]:53", "tcp://[fe80::1%eth0]:53"},
		"unix:///run/a@b.sock":      {"unix:///run/a@b.sock", "unix:///run/a@b.sock"},
		"https://host/":             {"https://host/", "https://host/"},
		"https://u:p@ss@host:1/a?b": {"https://hidden@host:1/hidden?hidden", "https://hidden@host:1/a?hidden"},
		"https://token@host#a":      {"https://hidden@host#hidden", "https://hidden@host#hidden"},
		"https://u:p/ss@host":       {"https://hidden", "https://hidden"},
		"host/secret":               {"hidden", "host/secret"},
	} {
		testutil.Equal(t, redact.URL(url), want[0])
		testutil.Equal(t, redact.Text(`Get "`+url+`": EOF`), `Get "`+want[1]+`": EOF`)
	}
}

func TestError_KeepsTheCause(t *testing.T) {
	err := redact.Error(fmt.Errorf("at tcp://u:p@host: %w", io.EOF))
	testutil.Equal(t, []any{err.Error(), errors.Is(err, io.EOF)}, []any{"at tcp://hidden@host: EOF", true})
	testutil.NoError(t, redact.Error(nil))
}

func TestOutput(t *testing.T) {
	for _, c := range []struct {
		argv       []string
		text, want string
	}{
		{[]string{"discover", "key=secret"}, "discover: key=secret: bad secret", "discover: hidden: bad hidden"},
		{[]string{"curl", "--user", "me:hunter2"}, "--user: hunter2 is wrong", "--user: hidden is wrong"},
		{[]string{"sh", "-c", "T='s3cret'; /bin/send $T"}, "/bin/send: s3cret", "/bin/send: hidden"},
		{[]string{"send -t s3cret"}, `exec: "send -t s3cret": not found`, `exec: "send -t hidden": not found`},
		{nil, "text", "text"},
	} {
		testutil.Equal(t, redact.Output(c.text, c.argv), c.want)
	}
}

func TestConfig_CoversOptionsThatItDoesNotKnow(t *testing.T) {
	type stanza struct {
		URL  *string
		Args []string
		Addr netip.Addr
	}
	addr := netip.MustParseAddr("::1")
	given := func() map[string]any {
		return map[string]any{
			"backup.command": []string{"upload", "-key", "x"}, "hook_script": "KEY=x run",
			"peers":  []string{"host", "exec=list key=x", "exec=list"},
			"nested": map[string]any{"list": []stanza{{new("https://host/x"), []string{"run x"}, addr}}},
			"none":   nil, "empty": []string{}, "wait": time.Second,
		}
	}
	live := given()
	testutil.Equal(t, redact.Config(live), map[string]any{
		"backup.command": []string{"upload", "hidden", "hidden"}, "hook_script": "hidden",
		"peers":  []string{"host", "exec=list hidden", "exec=list"},
		"nested": map[string]any{"list": []stanza{{new("https://host/hidden"), []string{"run hidden"}, addr}}},
		"none":   nil, "empty": []string{}, "wait": time.Second,
	})
	testutil.Equal(t, live, given())
}
