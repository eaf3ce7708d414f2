// Package conffile edits the text of the configuration file that `berth init` writes.
package conffile

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Header begins a new file.
const Header = "# Written by `berth init`. It overrides the other files, and may be edited.\n" +
	"# It may have the key of the cluster: keep it from other users.\n"

// Text is the content of the file. Changes keep the lines that an operator has added.
type Text string

// With sets a key at the top level.
func (f Text) With(key string, value any) Text {
	text, _ := json.Marshal(value) // strings, numbers, and lists and maps of them; JSON is YAML
	return f.replace(key, fmt.Sprintf("%s: %s\n", key, text))
}

// Without removes a key at the top level.
func (f Text) Without(key string) Text { return f.replace(key, "") }

// Has reports whether a key is set at the top level.
func (f Text) Has(key string) bool { return strings.Contains("\n"+string(f), "\n"+key+":") }

func (f Text) replace(key, entry string) Text {
	if f == "" {
		f = Header
	}
	lines := slices.Collect(strings.Lines(strings.TrimSuffix(string(f), "\n") + "\n"))
	first := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, key+":") })
	if first < 0 {
		return Text(strings.Join(lines, "") + entry)
	}
	end := first + 1
	for i := end; i < len(lines); i++ {
		if line := strings.TrimSpace(lines[i]); line == "" || line[0] == '#' {
			continue
		}
		if !strings.ContainsAny(lines[i][:1], " \t-]}") { // the next key
			break
		}
		end = i + 1
	}
	return Text(strings.Join(slices.Replace(lines, first, end, entry), ""))
}

// Shown is the text without the gossip key and without the lines of others, which may be secrets.
func (f Text) Shown(before Text) string {
	var b strings.Builder
	old := slices.Collect(strings.Lines(string(before)))
	for line := range strings.Lines(string(f)) {
		switch {
		case strings.HasPrefix(line, "#"), slices.Contains(old, line):
		case strings.HasPrefix(line, "encrypt:"):
			b.WriteString("    encrypt: (hidden)\n")
		default:
			b.WriteString("    " + line)
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}
