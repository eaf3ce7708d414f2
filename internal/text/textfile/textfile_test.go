package textfile

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestClean(t *testing.T) {
	for in, want := range map[string]string{
		"":                           "",
		"a\r\nb\rc\n":                "a\nb\nc\n",
		"\ufeff\ufeffa\n\ufeffb":     "a\nb",
		"\xff\xfe\xe9\x00\r\x00":     "é\n",
		"\xfe\xff\xd8\x3d\xde\x00":   "😀",
		"a\x00b\x00":                 "ab",
		"\x00a\x00b":                 "ab",
		"\xe9 is Latin-1,\u00a0kept": "\xe9 is Latin-1,\u00a0kept",
	} {
		if got := Clean([]byte(in)); string(got) != want {
			t.Errorf("Clean(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestCode(t *testing.T) {
	for in, want := range map[string]string{
		"a\u00a0=\u202f1\u200b":          "a = 1",
		"\"a\\\"\u00a0“b”\"\u00a0":       "\"a\\\"\u00a0“b”\" ",
		"# 5\" isn’t\ra\u00a0\"b\"":      "# 5\" isn’t\na \"b\"",
		"/* \" “\n */\u00a0\"//\u00a0\"": "/* \" “\n */ \"//\u00a0\"",
	} {
		if got, err := Code([]byte(in)); string(got) != want {
			t.Errorf("Code(%q) = %q, %v, want %q", in, got, err, want)
		}
	}
	_, err := Code([]byte("{\r“a”: 1}"))
	if err == nil || !strings.Contains(err.Error(), "line 2 has the curly quote “") {
		t.Errorf("curly quotes: %v", err)
	}
}

func TestDecodeJSON(t *testing.T) {
	for in, want := range map[string]string{
		"\ufeff[\r\u00a0\"é\u00a0\"]": "é\u00a0",
		"[\r\"\xe9\"]":                "line 2 is not UTF-8: save the file as UTF-8",
		"// ours\r[\"a//b\",]":        "a//b",
		"```json\n[]\n```":            "the text starts with Markdown's ```: remove that line and the last",
		"[\r\r,1]":                    "line 3: invalid character ',' looking for beginning of value",
		"[\r\n1]":                     "line 2: json: cannot unmarshal number into Go value of type string",
	} {
		got := make([]string, 1)
		if err := DecodeJSON([]byte(in), &got); err != nil {
			got[0] = err.Error()
		}
		if got[0] != want {
			t.Errorf("DecodeJSON(%q) = %q, want %q", in, got[0], want)
		}
	}
}

// Valid JSON means the same afterwards.
func FuzzCode(f *testing.F) {
	f.Add([]byte("{\"a\u00a0#\":\r[\"“\\\"\ufeff\"]}"))
	f.Add([]byte("\xff\xfe1"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Code(data)
		if bytes.ContainsRune(text, '\r') {
			t.Fatalf("a CR is left in %q", text)
		}
		var before, after any
		if !utf8.Valid(data) || json.Unmarshal(data, &before) != nil {
			return
		}
		if err != nil || json.Unmarshal(text, &after) != nil || !reflect.DeepEqual(before, after) {
			t.Fatalf("%q became %q, %v", data, text, err)
		}
	})
}
