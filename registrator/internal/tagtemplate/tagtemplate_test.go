package tagtemplate

import (
	"strings"
	"testing"
)

func TestTagTemplates(t *testing.T) {
	const url = "http://metadata"
	get := func(asked string) []byte {
		if asked == url {
			return []byte(`{"zone":{"name":"z1"}}`)
		}
		return nil
	}
	type config struct {
		Hostname, Image string
		Env             []string
		Labels          map[string]string
	}
	dot := struct { // as much of an inspect as is used here
		ID, Name string
		Config   config
	}{"abc", "/web", config{"h", "a/b:1", []string{"A=1", "ZONE=x"}, map[string]string{"k": "v"}}}
	for text, want := range map[string]string{
		`{{.Name}}`: "/web", `{{.Config.Hostname}},x`: "h,x", `{{index .Config.Labels "k"}}`: "v", `{{mIndex "k" .Config.Labels}}`: "v",
		`{{strSlice .Name 1}}`: "web", `{{strSlice .Name 1 3}}`: "we", `{{strSlice .Name -2}}`: "eb", `{{strSlice .Name 9 2}}`: "",
		`{{sIndex -1 .Config.Env}}`: "ZONE=x", `{{sIndex 9 .Config.Env}}`: "ZONE=x", `{{toUpper .ID}}`: "ABC", `{{toLower "X"}}`: "x",
		`{{replace -1 "/" "-" .Config.Image}}`: "a-b:1", `{{join "+" .Config.Env}}`: "A=1+ZONE=x", `{{splitIndex 1 ":" .Config.Image}}`: "1",
		`{{matchFirstElement "^ZONE" .Config.Env}}`: "ZONE=x", `{{len (matchAllElements "=" .Config.Env)}}`: "2",
		`{{jsonParse (httpGet "` + url + `") "zone::name"}}`: "z1", `{{jsonParse (httpGet "http://127.0.0.1:1") "a"}}`: "",
	} {
		tt, err := Parse(text, get)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		got, err := tt.Run(dot)
		if err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", text, got, err, want)
		}
	}
	if got, err := RunUntrusted(`[{{printf "%s" (httpGet "`+url+`")}}]`, dot); err != nil || got != "[]" {
		t.Errorf("httpGet without leave: %q, %v", got, err)
	}
	for _, bad := range []string{`{{.Nothing}}`, `{{sIndex 1 2}}`, `{{define "x"}}{{template "x"}}{{end}}{{template "x"}}`, `{{matchFirstElement "(" .Config.Env}}`,
		`{{range 1000000000}}{{range 1000000000}}{{end}}{{end}}`, `{{if true}}{{range .Config.Env}}x{{end}}{{end}}`, `{{block "x" .}}{{end}}`,
		`{{"aaaaaaaaaaaaaaaa"` + strings.Repeat(` | replace -1 "a" "aaaaaaaaaaaaaaaa"`, 20) + `}}`,
		// These print only a length: the limit of the output does not stop them.
		`{{$a := "a"}}` + strings.Repeat(`{{$a = print $a $a}}`, 20) + `{{len $a}}`, `{{len (printf "%999999d" 1)}}`, `{{len (printf "%*d" 999999 1)}}`,
		`{{"a"` + strings.Repeat(` | printf "%[1]s%[1]s"`, 20) + ` | len}}`, `{{"\\"` + strings.Repeat(` | js`, 20) + ` | len}}`,
		`{{len (matchAllElements "(?:` + strings.Repeat("a", 100) + `){1000}" .Config.Env)}}`} {
		if got, err := RunUntrusted(bad, dot); err == nil {
			t.Errorf("%s: %q and no error", bad, got)
		}
	}
	if _, err := Parse("{{", get); err == nil {
		t.Error("a broken template is taken")
	}
}
