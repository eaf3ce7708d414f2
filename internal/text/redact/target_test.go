package redact_test

import (
	"net/url"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/internal/text/redact"
)

func TestTarget_ShowsAllButTheCredentials(t *testing.T) {
	for target, want := range map[string]string{
		"http://admin:PW@10.0.0.7:5000/x?apikey=KEY": "http://hidden@10.0.0.7:5000/x?apikey=hidden",
		"https://token@[::1]/?a=1&c=x=y&dG9rZW4==":   "https://hidden@[::1]/?a=hidden&c=hidden&hidden",
		"http://h/?q=a b&mail=me@example.com":        "http://h/?q=hidden&mail=hidden",
		"http://h:5000/?port=5000&TOKEN":             "http://h:5000/?port=hidden&hidden",
		"redis://:p/w@d@h:6379":                      "redis://hidden@h:6379",
		"user:password@h:50051/service":              "hidden@h:50051/service",
		"http://h:15672/node/rabbit@mq1":             "http://h:15672/node/rabbit@mq1",
		"http://me:p@ss@h/node/rabbit@mq1":           "http://hidden@h/node/rabbit@mq1",
		"http://h/users/@me":                         "http://h/users/@me",
		"http://h/health":                            "http://h/health",
	} {
		testutil.Equal(t, redact.Target(target)("GET "+target+": 200 OK"), "GET "+want+": 200 OK")
	}
}

func TestTarget_HidesWhatAResponseRepeats(t *testing.T) {
	hide := redact.Target("http://monitoring:S3cr%2Ft@h/x?key=letmein&full=true&v=1&sig=Ab%2B/c9&target=10.0.0.7")
	for text, want := range map[string]string{
		"Cannot GET /x?key=letmein&amp;full=true":       "Cannot GET /x?hidden&amp;hidden",
		"/login?next=%2Fx%3Fkey%3Dletmein":              "/login?next=%2Fx%3Fhidden",
		`S3cr/t, Ab+/c9 and Ab+\/c9 are wrong`:          "hidden, hidden and hidden are wrong",
		"Authorization: Basic bW9uaXRvcmluZzpTM2NyL3Q=": "Authorization: Basic hidden",
		"see postgres://me:o<ther@db/shop: down":        "see postgres://hidden@db/shop: down",
		"<a href=http://h/?id=7>db</a>:down":            "<a href=http://h/?id=hidden>db</a>:down",
		`{"monitoring": true, "10.0.0.7": 1}`:           `{"monitoring": true, "10.0.0.7": 1}`,
	} {
		testutil.Equal(t, hide(text), want)
	}
}

func TestCheckOutput_HidesOnlyCredentials(t *testing.T) {
	for _, text := range []string{
		"loading https://cdn.example.com/npm/vue@3.2/dist/vue.js failed",
		"url=http://db:5432/,owner=ops@example.com,state=DOWN",
		"<p>http://example.com</p><p>contact:ops@example.com</p>",
		"<p>http://db:5432</p><p>ops@example.com</p>",
		"{'url':'http://db:5432','owner':'ops@example.com'}",
		"http://[::1]:15672/node/rabbit@mq1",
		"is it http://h/docs#health? Ask ops@example.com",
		"unix:///run/app@1.sock",
	} {
		testutil.Equal(t, redact.CheckOutput(text), text)
	}
	for text, want := range map[string]string{
		"{'url':'http://a/b?c=d','status':'DOWN'}":   "{'url':'http://a/b?c=hidden','status':'DOWN'}",
		`{"db":"mysql:\/\/u:p\/w@h\/x?k=v&l=w"}`:     `{"db":"mysql:\/\/hidden@h\/x?k=hidden&l=hidden"}`,
		"http://a/,db=postgres://me@corp:p@s/s'?#@h": "http://a/,db=postgres://hidden@h",
		"ldap://cn=a,dc=b:pw@h/?mail=a@b&key=k":      "ldap://hidden@h/?mail=hidden&key=hidden",
		"curl 'http://h/?q='up'&key=k' failed":       "curl 'http://h/?q=hidden&key=hidden' failed",
		`"http://h/?key=k\nCaused:timeout"`:          `"http://h/?key=hidden\nCaused:timeout"`,
		`"http://h/?a=b\/c\u0026key=k"`:              `"http://h/?a=hidden"`,
		"redis://:12@34@h and amqp://u:12ab/c@h":     "redis://hidden@h and amqp://hidden@h",
		"https://token@h/?mail=me@example.com: 500":  "https://hidden@h/?mail=hidden: 500",
	} {
		testutil.Equal(t, redact.CheckOutput(text), want)
	}
}

func FuzzTarget(f *testing.F) {
	f.Add("admin", "/x", "apikey")
	f.Add("", "", "")
	f.Add("", "/@me", "q=a b&key")
	f.Fuzz(func(t *testing.T, user, path, key string) {
		const secret = "S3CRET"
		if strings.ContainsAny(user, "/?#") || strings.Contains(user+path+key, secret) {
			return
		}
		target := "http://" + user + ":" + secret + "@host/" + path + "?" + key + "=" + secret
		if shown := redact.Target(target)("GET " + target + ": 200 OK"); strings.Contains(shown, secret) {
			t.Errorf("%q is shown as %q", target, shown)
		}
	})
}

func FuzzCheckOutput(f *testing.F) {
	f.Add("dsn=", "admin", "p@ss/", "/x", "apikey")
	f.Add("http://h/,", "", "1", "/@me", "")
	f.Fuzz(func(t *testing.T, before, user, password, path, key string) {
		const secret = "S3CRET"
		u := url.URL{Scheme: "db", User: url.UserPassword(user, password+secret), Host: "h", Path: path}
		u.RawQuery = url.Values{key: {secret}}.Encode()
		if strings.Count(before+u.String(), secret) != 2 {
			return
		}
		if shown := redact.CheckOutput(before + u.String()); strings.Contains(shown, secret) {
			t.Errorf("%q is shown as %q", before+u.String(), shown)
		}
	})
}
