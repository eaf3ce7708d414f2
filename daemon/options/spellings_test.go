package options

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// The spellings in each list mean the same as the first.
var (
	spellingsOfTrue  = []string{"true", "True", "TRUE", "yes", "Yes", "on", "ON", "1", `"true"`, `"True"`}
	spellingsOfFalse = []string{"false", "False", "FALSE", "no", "No", "off", "OFF", "0", `"false"`}
	spellingsOfCount = []string{"10", `"10"`, "10.0", "1e1", "+10"}
	spellingsOfTime  = []string{"24h", `"24h"`, "1d", "1440m", "0.5d12h"}
	spellingsOfList  = []string{`["401"]`, `"401"`, "401", "[401]"}
)

// spellingsOfField returns nothing for a field that is taken as it is written.
func spellingsOfField(f reflect.StructField) [][]string {
	switch {
	case f.Type.Kind() == reflect.Bool, f.Name == "TCP":
		return [][]string{spellingsOfTrue, spellingsOfFalse}
	case f.Type == reflect.TypeFor[berth.Duration]():
		return [][]string{spellingsOfTime}
	case f.Type.Kind() == reflect.Int:
		return [][]string{spellingsOfCount}
	case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.String:
		return [][]string{spellingsOfList}
	case f.Name == "Status":
		return [][]string{{"passing", "Passing", "PASSING"}}
	}
	return nil
}

func TestDefinitions_EachFieldTakesTheSpellingsOfOptions(t *testing.T) {
	const check = `name: c, udp: "h:1", h2ping: "h:1", interval: 5s, failures_before_critical: 20`
	for _, stanza := range []struct {
		of         any
		file, rest string
	}{
		{berth.ServiceDefinition{}, "service: {%s}", "name: a"},
		{berth.Weights{}, "service: {name: a, weights: {%s}}", "passing: 1"},
		{berth.ServiceAddress{}, "service: {name: a, tagged_addresses: {lan: {%s}}}", "address: h"},
		{berth.ServicePort{}, "service: {name: a, ports: [{%s}]}", "name: p, port: 1, default: true"},
		{berth.CheckDefinition{}, "service: {name: a, port: 1, check: {%s}}", check},
		{berth.CheckDefinition{}, "check: {%s}", check},
	} {
		for _, f := range reflect.VisibleFields(reflect.TypeOf(stanza.of)) {
			key := f.Tag.Get("key")
			if key == "" {
				continue
			}
			read := func(value string) string {
				pairs := []string{key + ": " + value}
				for pair := range strings.SplitSeq(stanza.rest, ", ") {
					excluded := key == "ttl" && strings.HasPrefix(pair, "interval:")
					if !excluded && !strings.HasPrefix(pair, key+":") {
						pairs = append(pairs, pair)
					}
				}
				return definitionsIn(t, fmt.Sprintf(stanza.file, strings.Join(pairs, ", ")))
			}
			for _, same := range spellingsOfField(f) {
				want := read(same[0])
				if lacksDefault := key == "default" && same[0] == "false"; !lacksDefault && !strings.HasPrefix(want, "{") {
					t.Errorf("%s: %s is refused: %s", key, same[0], want)
				}
				for _, value := range same[1:] {
					if got := read(value); strings.HasPrefix(want, "{") && got != want {
						t.Errorf("%s: %s gives\n%s, and not\n%s", key, value, got, want)
					}
				}
			}
		}
	}
}

// definitionsIn returns the definitions of a YAML file as JSON, or the error.
func definitionsIn(t *testing.T, text string) string {
	c, err := Load(sources(t, nil, "-dev", "-config-file", write(t, "a.yaml", text)))
	if err != nil {
		return err.Error()
	}
	out, err := json.Marshal(c.Definitions)
	testutil.NoError(t, err)
	return string(out)
}

func TestDefinitions_TCPAsABoolean(t *testing.T) {
	for check, want := range map[string]string{
		`tcp: True`:                            `{"TCP":"true","Interval":"10s"}`,
		`tcp: "On:80", interval: 1s`:           `{"TCP":"On:80","Interval":"1s"}`,
		`tcp: False, udp: "h:1", interval: 1s`: `{"UDP":"h:1","Interval":"1s"}`,
		`tcp: no, interval: 1s`:                `{"TCP":"false","Interval":"1s"}`, // The agent starts, and warns.
	} {
		got := definitionsIn(t, "service: {name: a, port: 1, check: {"+check+"}}")
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, without %s", check, got, want)
		}
	}
}
