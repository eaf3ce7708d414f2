package labels

import (
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// mapped is a container of -p 8081:8080 whose image also exposes port 9090.
const (
	mapped = "publish 8081>8080\nwant 8081>8080\nexpose 9090\nnetwork bridge 172.17.0.2\n"
	named  = "label SERVICE_8080_NAME=web\n"
	second = "publish 7071>7070\nwant 7071>7070\n"
)

// reports are what `berth doctor` and the web UI show of a container's settings.
func reports(t *testing.T, text string) []string {
	t.Helper()
	r := testReader(t, func(o *Options) { o.Explicit = true }).read(parse(t, mapped+text))
	all := slices.Concat(r.Misspelt, r.Unusable)
	for _, report := range all {
		if !slices.Contains(r.Hints, report) {
			t.Errorf("%s: the hints lack %q", text, report)
		}
	}
	return all
}

func TestReports_NameTheCorrectedLabel(t *testing.T) {
	for text, want := range map[string]string{
		// The port in a key.
		"label SERVICE_8081_NAME=x":                  "8081 is the host's port; did you mean SERVICE_8080_NAME?",
		"env SERVICE_8081_NAME=x":                    "did you mean SERVICE_8080_NAME?",
		"label SERVICE_8081_TCP_NAME=x":              "did you mean SERVICE_8080_TCP_NAME?",
		"label SERVICE_8081:8080_NAME=x":             "did you mean SERVICE_8080_NAME?",
		"label SERVICE_8008_NAME=x":                  "port 8008 is not published; did you mean SERVICE_8080_NAME?",
		"label SERVICE_8080_UDP_NAME=x":              "did you mean SERVICE_8080_TCP_NAME?",
		"label SERVICE_<port>_NAME=x":                "did you mean SERVICE_8080_NAME?",
		"label SERVICE_${PORT}_NAME=x":               "did you mean SERVICE_8080_NAME?",
		"label SERVICE__NAME=x":                      "did you mean SERVICE_NAME?",
		"label SERVICE_8080=x":                       "did you mean SERVICE_8080_NAME?",
		"label SERVICE_PORT_8080_NAME=x":             "did you mean SERVICE_8080_NAME?",
		"label SERVICE_8080_NAME: x=":                "did you mean SERVICE_8080_NAME=x?",
		"label SERVICE_8080_NAME=":                   "the value is empty",
		named + "label SERVICE_8081_CHECK_HTTP=/up":  "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "env SERVICE_8081_CHECK_HTTP=/up":    "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "env SERVICE_80_CHECK_HTTP=/up":      "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "label SERVICE_8081_HTTP_CHECK=/up":  "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "label SERVICE_8081_VERSION=2":       "did you mean SERVICE_8080_VERSION?",
		named + "label SERVICE_8081_IGNORE=true":     "did you mean SERVICE_8080_IGNORE?",
		named + "label SERVICE_8081_NAME=web":        "SERVICE_8080_NAME is set; remove it",
		named + "label SERVICE_9090_CHECK_HTTP=/up":  "did you mean SERVICE_8080_CHECK_HTTP=http://localhost:9090/up?",
		named + "label SERVICE_9090_NAME=metrics":    "port 9090 is not published; publish it, or set SERVICE_9090_IGNORE=true",
		named + "label SERVICE_8080_DRAIN=5s":        "did you mean SERVICE_DRAIN?",
		named + second + "label SERVICE_7070_TAGS=a": "port 7070 is not registered; did you mean SERVICE_8080_TAGS?",

		"expose 8081\nlabel SERVICE_8081_NAME=x":                             "did you mean SERVICE_8080_NAME?",
		"label SERVICE_INTERNAL=true\nlabel SERVICE_8081_NAME=x":             "did you mean SERVICE_8080_NAME?",
		"publish 81>71\npublish 82>72\nlabel SERVICE_81-82_NAME=x":           "did you mean SERVICE_71-72_NAME?",
		named + "publish 127.0.0.1:91>9090\nlabel SERVICE_9090_NAME=metrics": "published only on loopback",

		"label SERVICE_INTERNAL=true\nlabel SERVICE_80_NAME=x": "does not expose port 80; did you mean SERVICE_8080_NAME?",
		second + "label SERVICE_7070_8080_NAME=x":              "did you mean SERVICE_7070-8080_NAME?",
		named + tcpCheck + "label SERVICE_9090_CHECK_HTTP=/up": "SERVICE_8080_CHECK_2_HTTP=http://localhost:9090/up?",

		// The port in a value.
		second + "label SERVICE_NAME=x\nlabel SERVICE_PORT=8080":            "did you mean SERVICE_8080_PORT=8081?",
		named + "label SERVICE_INTERNAL=true\nlabel SERVICE_CHECK_TCP=8081": "did you mean SERVICE_CHECK_TCP=true?",
		"label SERVICE_NAME=x\nlabel SERVICE_PORTS=8081":                    "did you mean SERVICE_PORTS=8080?",
		named + "label SERVICE_PORT=8080":                                   "did you mean SERVICE_PORT=8081?",
		named + "label SERVICE_INTERNAL=true\nlabel SERVICE_PORT=8081":      "did you mean SERVICE_PORT=8080?",
		named + "label SERVICE_CHECK_TCP=8080":                              "did you mean SERVICE_CHECK_TCP=true?",
		named + "label SERVICE_CHECK_TCP=localhost:8081":                    "did you mean SERVICE_CHECK_TCP=true?",
		named + "label SERVICE_CHECK_TCP=9090":                              "did you mean SERVICE_CHECK_TCP=$CONTAINER_IP:9090?",
		named + second + "label SERVICE_CHECK_TCP=7070":                     "did you mean SERVICE_CHECK_TCP=7071?",
		named + "label SERVICE_CHECK_HTTP=8080/up":                          "did you mean SERVICE_CHECK_HTTP=/up?",
		named + "label SERVICE_CHECK_GRPC=8080":                             "did you mean SERVICE_CHECK_GRPC=true?",
		named + second + "label SERVICE_CHECK_HTTP=localhost:7071/up":       "did you mean SERVICE_CHECK_HTTP=localhost:7070/up?",
		named + "label SERVICE_CHECK_DOCKER=wget -q localhost:8081/up":      "SERVICE_CHECK_DOCKER=wget -q localhost:8080/up?",
		named + "label SERVICE_CHECK_DOCKER=nc -z 127.0.0.1 8081 && true":   "SERVICE_CHECK_DOCKER=nc -z 127.0.0.1 8080 && true?",

		// Other words.
		named + "label SERVICE_8080_HTTP_CHECK=/up":            "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "env SERVICE_8080_HTTP_CHECK=/up":              "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "label SERVICE_8080_TCP_CHECK=true":            "did you mean SERVICE_8080_CHECK_TCP?",
		named + "label SERVICE_8080_HEALTHCHECK=/up":           "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "label SERVICE_HEALTH_CHECK_PATH=/up":          "did you mean SERVICE_CHECK_HTTP?",
		named + "label SERVICE_8080_TCP=true":                  "did you mean SERVICE_8080_CHECK_TCP?",
		named + "label SERVICE_8080_CHECK=tcp":                 "did you mean SERVICE_8080_CHECK_TCP=true?",
		named + "label SERVICE_8080_HTTP=/up":                  "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "label SERVICE_CHECK_1_HTTP=/up":               "did you mean SERVICE_CHECK_HTTP?",
		named + "label SERVICE_CHECK_TCP_2=true":               "did you mean SERVICE_CHECK_2_TCP?",
		named + "label SERVICE_CHECK_HTTP_INTERVAL=5s":         "SERVICE_CHECK_INTERVAL would not work either: there is no such check",
		named + tcpCheck + "label SERVICE_DEREGISTER_AFTER=5m": "did you mean SERVICE_CHECK_DEREGISTER_AFTER?",
		named + "label SERVICE_CHECK_10_TCP=true":              "checks have no such key",
		named + "label SERVICE_HOSTS=app.example.com":          "did you mean SERVICE_HOSTS=app.lan?",
		named + "label SERVICE_HOSTS=http://app.test:80/":      "did you mean SERVICE_HOSTS=app.test?",
		named + "label SERVICE_DNS_BACKUP=ture":                "want true or false",
		named + "label SERVICE_META_BERTH-X=1":                 "reserved metadata key",

		named + "label SERVICE_WEB_CHECK_HTTP=/up":                          "did you mean SERVICE_CHECK_HTTP?",
		named + "label SERVICE_8080_HEALTHCHECK=curl -f localhost:8080":     "did you mean SERVICE_8080_CHECK_DOCKER?",
		named + "label SERVICE_HEALTH_CHECK=healthz":                        "did you mean SERVICE_CHECK_HTTP?",
		named + "label SERVICE_8080_READINESS_PROBE=/up":                    "did you mean SERVICE_8080_CHECK_HTTP?",
		named + "label SERVICE_CHECK_PORT=8080":                             "did you mean SERVICE_CHECK_TCP=true?",
		named + "label SERVICE_CHECK_TYPE=http":                             "did you mean SERVICE_CHECK_HTTP=/health?",
		named + "label SERVICE_CHECK_HTTP=/\nlabel SERVICE_CHECK_PORT=8081": "checks have no such key",
		named + "env SERVICE_CHECK_HTPP=/up":                                "did you mean SERVICE_CHECK_HTTP?",
		named + "label SERVICE_CHECK_TCP=":                                  "the value is empty",
		named + "label SERVICE_TAGS =a":                                     "the name has a blank; did you mean SERVICE_TAGS?",

		// Values that berth takes as they are.
		named + "label SERVICE_CHECK_HTTP=true":                             "did you mean SERVICE_CHECK_HTTP=/?",
		named + "label SERVICE_CHECK_HTTP=GET /up":                          "did you mean SERVICE_CHECK_HTTP=/up?",
		named + "label SERVICE_CHECK_HTTP=curl -f http://localhost:8080/up": "SERVICE_CHECK_HTTP=http://localhost:8080/up?",
		named + `label SERVICE_TAGS=["a", "b"]`:                             "did you mean SERVICE_TAGS=a,b?",
		"label SERVICE_8080_NAME=x.service.consul":                          "did you mean SERVICE_8080_NAME=x?",
		"label SERVICE_8080_NAME=x,SERVICE_TAGS=a":                          "contains another label",
		named + "label SERVICE_HOSTS=a.lan b.lan":                           "did you mean SERVICE_HOSTS=a.lan,b.lan?",
		named + "label SERVICE_HOSTS=ok.lan,app.example.com":                "did you mean SERVICE_HOSTS=ok.lan,app.lan?",

		// A key that needs another one.
		"label SERVICE_8080_CHECK_HTTP=/up":                                         "add SERVICE_8080_NAME",
		named + "label SERVICE_CHECK_INTERVAL=5s":                                   "add SERVICE_CHECK_HTTP or SERVICE_CHECK_TCP",
		named + "label SERVICE_NETWORK=bridge":                                      "add SERVICE_ADDRESS_MODE=internal",
		named + "label SERVICE_CHECK_HTTP=/\nlabel SERVICE_CHECK_TCP=true":          "did you mean SERVICE_CHECK_2_TCP?",
		named + "label SERVICE_CHECK_HTTPS=/\nlabel SERVICE_CHECK_HTTP_METHOD=HEAD": "did you mean SERVICE_CHECK_HTTPS_METHOD?",
		named + "label SERVICE_CHECK_TTL=9s\nlabel SERVICE_CHECK_TTL_FROM=dokcer":   "want docker",
	} {
		if got := reports(t, text); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%q:\n got %q\nwant %s", text, got, want)
		}
	}
}

func TestReports_NoneForWhatIsMeant(t *testing.T) {
	for _, text := range []string{
		"", "label SERVICE_VERSION=2", "label SERVICE_IGNORE=true\nlabel SERVICE_8081_NAME=x",
		"env SERVICE_ACCOUNT=a\nenv SERVICE_HOSTS=db.example.com\nenv SERVICE_CHECK_INTERVAL=5\nenv SERVICE_TAGS=a",
		named + "env SERVICE_ACCOUNT=a\nenv SERVICE_HOSTS=db.example.com\nenv SERVICE_CHECK_INTERVAL=5",
		named + "env SERVICE_HEALTH_CHECK_URL=/up\nenv SERVICE_NETWORK=bridge\nenv SERVICE_PORT=8080",
		named + "env SERVICE_1_NAME=a\nenv SERVICE_2_URL=b\nenv SERVICE_8081_URL=c\nenv SERVICE_FQDN_WEB_8080=d",
		named + "env SERVICE_9090_NAME=metrics\nenv SERVICE_9090_CHECK_HTTP=/",
		named + "label SERVICE_9090_NAME=metrics\nlabel SERVICE_9090_IGNORE=true\nlabel SERVICE_22_IGNORE=true",
		named + "label SERVICE_CHECK_TCP=true\nlabel SERVICE_8080_CHECK_HTTP=/\nlabel SERVICE_CHECK_INTERVAL=5s",
		named + "label SERVICE_CHECK_HTTP=false\nlabel SERVICE_CHECK_INTERVAL=5s",
		named + "label SERVICE_CHECK_HTTP=/\nlabel SERVICE_CHECK_TLS_SKIP_VERIFY=false\nlabel SERVICE_HEALTH_URL=/status",
		named + "label SERVICE_CHECK_HTTP=http://localhost:8081/up\nlabel SERVICE_CHECK_2_TCP=8081",
		named + "label SERVICE_CHECK_TCP=$CONTAINER_IP:9090\nlabel SERVICE_NETWORK=bridge",
		named + "label SERVICE_CHECK_DOCKER_HEALTH=false\nlabel SERVICE_PORTLESS=true\nlabel SERVICE_TAGS=",
		named + "label SERVICE_HEALTH_NOTES=none\nlabel SERVICE_HTTP_METHOD=GET\nenv SERVICE_PORT_8080_TCP=tcp://a:8080",
		named + "label SERVICE_HEALTHCHECK=false\nlabel SERVICE_HEALTH=healthy\nlabel SERVICE_IGNORE=",
		named + tcpCheck + "label SERVICE_CHECK_HTTP=", named + tcpCheck + "label SERVICE_8080_CHECK_TCP=",
		named + "label SERVICE_INTERNAL=true\nlabel SERVICE_81_NAME=unexposed",
		named + "label SERVICE_PORT=443", named + "label SERVICE_PORT=8080\nlabel SERVICE_IP=host",
		named + "label SERVICE_DNS_BACKUP=10.0.0.2\nlabel SERVICE_TIMEOUT=30s\nlabel SERVICE_CNAME=x\nlabel SERVICE_NAME_2=y",
		"label SERVICE_IP=host\nlabel SERVICE_8081_NAME=x",
		"label com.docker.compose.oneoff=True\nlabel SERVICE_ONEOFF=true\n" + named + "label SERVICE_9090_NAME=metrics",
	} {
		if got := reports(t, text); len(got) > 0 {
			t.Errorf("%q: %q", text, got)
		}
	}
}

// Advice to publish the host's port would lead the user further astray.
func TestHostPortInAName_IsNoPortOfTheContainer(t *testing.T) {
	for _, text := range []string{"label SERVICE_8081_NAME=x", "label SERVICE_NAME=x\nlabel SERVICE_PORTS=8080,8081"} {
		for _, p := range testReader(t, nil).read(parse(t, mapped+text)).Ports {
			if p.Port == "8081/tcp" {
				t.Errorf("%q: %+v", text, p)
			}
		}
	}
}

func TestPortInTheHostsNetwork_NeedsTheKeyPORTS(t *testing.T) {
	for _, more := range []string{"", "label SERVICE_PORTLESS=true"} {
		r := testReader(t, nil).read(parse(t, "net host\nlabel SERVICE_NAME=x\nlabel SERVICE_PORT=81\n"+more))
		testutil.Equal(t, r.Misspelt, []string{
			"label SERVICE_PORT: this key only changes a port that is registered; did you mean SERVICE_PORTS?",
		})
	}
}

func TestNumberedVariables_AskForNoName(t *testing.T) {
	testutil.Equal(t, len(testReader(t, nil).read(parse(t, mapped+"env SERVICE_1_NAME=a\nenv SERVICE_2_NAME=b")).Named), 0)
}

func TestChoiceKeyWithAnotherValue_IsMetadata(t *testing.T) {
	c := parse(t, "publish 1000>80\nlabel SERVICE_DNS_BACKUP=10.0.0.2\nlabel SERVICE_DNS_PREFER=ipv4")
	testutil.Equal(t, show(testReader(t, nil).read(c)),
		[]string{"host:c:80 redis 192.0.2.1:1000 dns_backup=10.0.0.2 dns_prefer=ipv4"})
}
