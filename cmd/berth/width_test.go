package main

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"berth/internal/testkit/testutil"
)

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
	colourless := strings.NewReplacer(red, "", green, "", yellow, "", resetColour, "")
	for line, wanted := range map[string][]string{
		"members":                  {green + "alive"},
		"members -detailed":        {"role=consul"},
		"operator raft list-peers": {id, address},
		"instances":                {yellow + "warning", id, address},
		"doctor":                   {yellow + "WARNING", command},
		"status":                   {yellow + "WARNING", "\n              critical"},
		"ps":                       {red + "Error"},
		"help":                     {"instances"},
	} {
		got := onTerminal(t, line, agent)
		for _, want := range wanted {
			if !strings.Contains(got, want) || strings.Contains(got, red+"critical") {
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

func TestTerminal_CountsColumnsNotCharacters(t *testing.T) {
	rows := [][]string{{"Node", "DC"}, {"東京都", "a"}, {"cafe\u0301", "b"}}
	testutil.Equal(t, fitTable(rows, 80, false), "Node    DC\n東京都  a\ncafe\u0301    b")
	word := strings.Repeat("東", 30)
	testutil.Equal(t, fitText(word+" "+word, 80), word+"\n"+word)
	testutil.Equal(t, cutToWidth(word+word, 66), word+"東東…")
}

func FuzzFitText_ChangesOnlySpace(f *testing.F) {
	f.Add("  remedy  Run `berth host doctor` there, or as root: sudo berth host install; then wait", uint8(40))
	f.Fuzz(func(t *testing.T, text string, width uint8) {
		fitted := fitText(text, int(width))
		testutil.Equal(t, strings.Join(strings.Fields(fitted), ""), strings.Join(strings.Fields(text), ""))
	})
}
