package main

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"berth/internal/testkit/testutil"
)

const inRed, inGreen, inYellow, colourEnd = "\x1b[31m", "\x1b[32m", "\x1b[33m", "\x1b[0m"

// onTerminal runs a command on a pseudo-terminal with 80 columns, and returns all that it prints.
func onTerminal(t *testing.T, line string, environ ...string) string {
	t.Helper()
	screen, keyboard := terminal(t)
	go func() {
		run(strings.Fields("berth "+line), environ, strings.NewReader(""), screen, screen)
		_ = screen.Close()
	}()
	out, _ := io.ReadAll(keyboard) // it ends with EIO
	return strings.ReplaceAll(string(out), "\r\n", "\n")
}

// `docker exec -t` gives a script such a terminal.
func TestTerminal_WithoutASizeIsLikeAPipe(t *testing.T) {
	a := newFakeAgent(t, map[string]string{
		"GET /v1/agent/members": membersJSON, "GET /v1/catalog/explain": hostsJSON,
		"GET /v1/catalog/datacenters": `["fra"]`, "PUT /v1/snapshot": "",
	})
	for _, line := range []string{
		"members", "members -detailed", "explain", "help", "ps", "kv get none",
		"snapshot restore ../../store/archive/testdata/origin-1.snap", // of dc1
	} {
		args, environ := strings.Fields("berth "+line), []string{"BERTH_HTTP_ADDR=" + a.URL}
		var piped strings.Builder
		run(args, environ, strings.NewReader(""), &piped, &piped)

		screen, keyboard := terminal(t)
		testutil.NoError(t, unix.IoctlSetWinsize(int(screen.Fd()), unix.TIOCSWINSZ, new(unix.Winsize)))
		_, err := keyboard.WriteString("\x04") // so that a question ends
		testutil.NoError(t, err)
		go func() {
			run(args, environ, screen, screen, screen)
			_ = screen.Close()
		}()
		out, _ := io.ReadAll(keyboard) // it ends with EIO
		if got := strings.ReplaceAll(string(out), "\r\n", "\n"); got != piped.String() {
			t.Errorf("%s prints\n%q, want\n%q", line, got, &piped)
		}
	}
}

func TestTerminal_FitsAndColours(t *testing.T) {
	const (
		id      = "5d3c1a52-7f0e-4b7a-9c55-0e6f3b1d2a44"
		address = "[2001:db8:aaaa:bbbb:cccc:dddd:eeee:ffff]:8300"
		command = "berth join-token revoke " + id
	)
	long := strings.Repeat("critical ", 12)
	agent := "BERTH_HTTP_ADDR=" + newFakeAgent(t, map[string]string{
		"GET /v1/agent/members":       membersJSON,
		"GET /v1/catalog/datacenters": `["dc1"]`,
		"GET /v1/kv/":                 `["` + long + `"]`,
		"GET /v1/operator/raft/configuration": `{"Servers":[{"Node":"n1","ID":"` + id +
			`","Address":"` + address + `"}]}`,
		"GET /v1/catalog/instances": `{"Nodes":[{"Node":"n1","Instances":[{"Service":"critical","ID":"` + id +
			`","Address":"` + address + `","Status":"warning","Checks":[{"Output":"` + long + `"}]}]}]}`,
		"GET /v1/health/problems": `[{"Severity":"warning","What":"` + long + `","Remedy":"` + long +
			"run: " + command + `"}]`,
	}).URL
	colourless := strings.NewReplacer(inRed, "", inGreen, "", inYellow, "", colourEnd, "")
	for line, wanted := range map[string][]string{
		"members":                  {inGreen + "alive"},
		"members -detailed":        {"role=consul"},
		"operator raft list-peers": {id, address},
		"instances":                {inYellow + "warning", id, address},
		"doctor":                   {inYellow + "WARNING", command},
		"status":                   {inYellow + "WARNING", "\n              critical"},
		"ps":                       {inRed + "Error"},
		"help":                     {"instances"},
	} {
		got := onTerminal(t, line, agent)
		for _, want := range wanted {
			if !strings.Contains(got, want) || strings.Contains(got, inRed+"critical") {
				t.Errorf("%s: want %q, and no name in colour:\n%s", line, want, got)
			}
		}
		for _, off := range []string{"NO_COLOR=1", "TERM=dumb"} {
			testutil.Equal(t, onTerminal(t, line, agent, off), colourless.Replace(got))
		}
		for row := range strings.SplitSeq(colourless.Replace(got), "\n") {
			if utf8.RuneCountInString(row) > 80 {
				t.Errorf("%s is too wide: %s", line, row)
			}
		}
	}
	for _, data := range []string{"doctor -json", "kv get -keys"} {
		piped := berthCommand(t, []string{agent}, "", strings.Fields(data)...)
		testutil.Equal(t, onTerminal(t, data, agent), piped.stdout)
	}
}
