package redact_test

import (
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
		"<a href=http://h/?id=7>db</a>:down":            "<a href=http://h/?hidden>db</a>:down",
		`{"monitoring": true, "10.0.0.7": 1}`:           `{"monitoring": true, "10.0.0.7": 1}`,
	} {
		testutil.Equal(t, hide(text), want)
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
