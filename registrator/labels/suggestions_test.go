package labels

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

var printedSuggestion = regexp.MustCompile(`(?s)^label (\w+).*?did you mean ([\w-]+)(=.*)?\?$`)

// follow changes the labels of c as the reports suggest, and returns the names of the new ones.
func follow(c *Container, r Result) (names []string) {
	c.Labels = maps.Clone(c.Labels)
	added := map[string]string{}
	for _, report := range slices.Concat(r.Misspelt, r.Unusable) {
		if m := printedSuggestion.FindStringSubmatch(report); m != nil {
			if added[m[2]] = c.Labels[m[1]]; m[3] != "" {
				added[m[2]] = m[3][1:]
			}
			delete(c.Labels, m[1])
			names = append(names, m[2])
		}
	}
	maps.Copy(c.Labels, added)
	return names
}

func TestSuggestions_LoseNothing(t *testing.T) {
	long := "/" + strings.Repeat("health/", 30)
	for given, want := range map[string]string{ // "": reported without a suggestion
		`TAGS=["a, b", "tls.domains[0].main=c"]`:            `TAGS=a\, b,tls.domains[0].main=c`,
		`TAGS=['a', 'b']`:                                   "TAGS=a,b",
		`TAGS=[a, b]`:                                       "TAGS=a,b",
		`TAG=["a", "b"]`:                                    "TAGS=a,b",
		`8081_TAGS=["a"]`:                                   "8080_TAGS=a",
		`TAGS=["a\nb"]`:                                     "",
		`TAGS=["a", {"b": 1}]`:                              "",
		"TAGS=a SERVICE_WEIGHT=2":                           "",
		"8080_NAME=a.service.consul,b.service.consul":       "8080_NAME=a,b",
		"CHECK_HTTP=GET " + long:                            "CHECK_HTTP=" + long,
		"9090_CHECK_HTTP=" + long:                           "8080_CHECK_HTTP=http://localhost:9090" + long,
		`CHECK_HTTP=curl -fs "localhost:9090/up" || exit 1`: "CHECK_HTTP=localhost:9090/up",
		"CHECK_HTTP=HEAD /up":                               "",
		"CHECK_HTTP=curl -H Host:a localhost/up":            "",
		"CHECK_HTTP=curl http://other.example/up":           "",
		"CHECK_PORT=9090":                                   "CHECK_TCP=$CONTAINER_IP:9090",
		"CHECK_GRPC=9090":                                   "",
		"WIEGHT=heavy":                                      "",
		"HOSTS=my_api.shop.example.com,*.b.example.com":     "HOSTS=my_api.shop.lan,*.b.lan",
		"HOSTS=a.example.com,a.example.org":                 "",
		"HOSTS=a.example.com,192.0.2.7":                     "",
	} {
		c := parse(t, mapped+named+"label SERVICE_"+given)
		r, got := testReader(t, newInstallation).read(c), ""
		for _, name := range follow(c, r) {
			got += strings.TrimPrefix(name, KeyPrefix) + "=" + c.Labels[name]
		}
		if got != want || len(r.Misspelt)+len(r.Unusable) == 0 {
			t.Errorf("%s: want %q, got %q", given, want, r.Hints)
		}
	}
}

func TestSuggestions_WorkAsPrinted(t *testing.T) {
	r, reader := testutil.Rand(t), testReader(t, newInstallation)
	ports := []string{"", "", "8080_", "8080_", "8081_", "9090_", "80_", "88080_", "7071_"}
	keys := strings.Fields(`NAME NMAE TAGS TAG HOSTS HOTSS PORT PORTS DRAIN WIEGHT CHECK_HTTP HTTP_CHECK HEALTHCHECK CHECK_TCP
		CHECK_PORT CHECK_GRPC CHECK_DOCKER CHECK_INTERVALL CHECK_HTTPS_METHOD NETWROK ADRESS`)
	values := []string{"web", "true", "5s", "8080", "8081", "9090", "7071", "/up", "GET /up", "8081/up", "a.example.com", "tcp",
		`["a", "b"]`, "a.service.consul", "curl -f localhost:8081/" + strings.Repeat("x", 99), "http://other.example/", ""}
	pick := func(list []string) string { return list[r.IntN(len(list))] }
	followed := 0
	for range 3000 {
		c := parse(t, mapped+pick([]string{named, named + tcpCheck, named + second, "label SERVICE_NAME=web"}))
		mistakes := 1 + r.IntN(2)
		for range mistakes {
			c.Labels[KeyPrefix+pick(ports)+pick(keys)] = pick(values)
		}
		given, before := c.Labels, reader.read(c)
		names := follow(c, before)
		followed += len(names)
		after := reader.read(c)
		for _, report := range slices.Concat(after.Misspelt, after.Unusable) {
			about := func(name string) bool {
				return strings.HasPrefix(report, "label "+name+":") || strings.HasPrefix(report, "label "+name+"=")
			}
			if mistakes == 1 && len(names) > 0 || slices.ContainsFunc(names, about) {
				t.Errorf("%q\nsuggested: %q\nthen: %s", given, before.Hints, report)
			}
		}
		if len(c.Labels) != len(given) {
			t.Errorf("%q: %q replaces another label", given, before.Hints)
		}
	}
	if followed < 500 {
		t.Errorf("only %d suggestions were made", followed)
	}
}

// suggestedTags returns the tags that a container gets by following the suggestion for a JSON list; nil without one.
func suggestedTags(t *testing.T, reader *fixture, tags []string) []string {
	list, err := json.Marshal(tags)
	testutil.NoError(t, err)
	c := parse(t, mapped+named)
	c.Labels["SERVICE_TAGS"] = string(list)
	if len(follow(c, reader.read(c))) == 0 {
		return nil
	}
	r := reader.read(c)
	testutil.Equal(t, len(r.Hints), 0)
	return r.Instances[0].Definition.Tags
}

func TestSuggestions_KeepEveryTag(t *testing.T) {
	r, reader := testutil.Rand(t), testReader(t, newInstallation)
	parts := []string{"traefik.http.routers.shop.rule=", "Host(`a.lan`)", " && ", ", ", ",", `"`, "'", "[0]", `\.`, "ü", "?; "}
	for range 500 {
		tags := make([]string, 1+r.IntN(8))
		for i := range tags {
			tags[i] = "t"
			for range r.IntN(8) {
				tags[i] += parts[r.IntN(len(parts))]
			}
			tags[i] += string(rune('a' + i))
		}
		testutil.Equal(t, suggestedTags(t, reader, tags), tags)
	}
}

// A container with a suggestion is read again for each trial.
func BenchmarkSuggestions(b *testing.B) {
	for name, label := range map[string]string{"none": "TAGS=a", "one": "TAG=a", "chain": `TAG=["a"]`} {
		c, reader := parse(b, mapped+named+"label SERVICE_"+label), testReader(b, newInstallation)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				reader.read(c)
			}
		})
	}
}

func TestSuggestions_NoVariableThatWouldBePassedOver(t *testing.T) {
	r := testReader(t, newInstallation).read(parse(t, mapped+named+"env SERVICE_8080_DRAIN=5s"))
	testutil.Equal(t, r.Misspelt, []string{"env SERVICE_8080_DRAIN: this key is for the whole container"})
}
