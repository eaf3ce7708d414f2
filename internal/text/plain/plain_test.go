package plain_test

import (
	"encoding/json"
	"strings"
	"testing"

	"berth/internal/text/plain"
)

func TestText(t *testing.T) {
	for in, want := range map[string][2]string{ // Line, Text
		"blue, v1 ÄÖ 日本 👩‍💻":     {"blue, v1 ÄÖ 日本 👩‍💻", "blue, v1 ÄÖ 日本 👩‍💻"},
		"a\x1b[2Jb\r\a\x7f":      {`a\x1b[2Jb\x0d\x07\u007f`, `a\x1b[2Jb\x0d\x07\u007f`},
		"\u009b31m\u0090":        {`\u009b31m\u0090`, `\u009b31m\u0090`},
		"\u202eevil\u2066\u2069": {`\u202eevil\u2066\u2069`, `\u202eevil\u2066\u2069`},
		"a\xff\x9b31m":           {`a\xff\x9b31m`, `a\xff\x9b31m`},
		"a\n\tb\u2028":           {`a\n\tb\u2028`, "a\n\tb" + `\u2028`},
	} {
		if got := [2]string{plain.Line(in), plain.Text(in)}; got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
		if plain.Is(in) != (want[0] == in) {
			t.Errorf("%q: Is says %v", in, plain.Is(in))
		}
	}
}

func TestText_KeepsJSON(t *testing.T) {
	in := "a\x1b\u009b\x7f\u202e\u2028\n"
	b, _ := json.MarshalIndent([]string{in}, "", "\t")
	var out []string
	if err := json.Unmarshal([]byte(plain.Text(string(b))), &out); err != nil || out[0] != in {
		t.Errorf("%q, %v", out, err)
	}
}

func TestWriter_CharactersInPieces(t *testing.T) {
	in := "ä日👩\u009b1m\xe2\x82x\n"
	var out strings.Builder
	w := plain.NewWriter(&out)
	for i := range len(in) {
		if n, err := w.Write([]byte(in[i : i+1])); n != 1 || err != nil {
			t.Fatal(n, err)
		}
	}
	if want := "ä日👩" + `\u009b1m\xe2\x82x` + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestShell(t *testing.T) {
	for word, want := range map[string]string{
		"pay-1": "pay-1", "/var/lib": "/var/lib", "": "''", "a;reboot;b": "'a;reboot;b'", "it's": `'it'\''s'`,
	} {
		if got := plain.Shell(word); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
