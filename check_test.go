package berth_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// statusesIn returns the number of statuses in a JSON value with the lowest and the highest, or the error.
func statusesIn(value string) string {
	var list berth.StatusList
	if err := json.Unmarshal([]byte(value), &list); err != nil {
		return err.Error()
	}
	set, err := list.Parse()
	if err != nil {
		return err.Error()
	}
	all := slices.Sorted(maps.Keys(set))
	if len(all) == 0 {
		return "none"
	}
	return fmt.Sprintf("%d from %d to %d", len(all), all[0], all[len(all)-1])
}

func TestStatusList_Spellings(t *testing.T) {
	for want, values := range map[string][]string{
		"none":                {`null`, `""`, `[]`, `" , "`},
		"1 from 401 to 401":   {`401`, `"401"`, `401.0`, `"401.0"`, `[401]`, `" 401,"`, `"401-401"`, `[401, "401"]`},
		"2 from 200 to 401":   {`"200,401"`, `"401, 200"`, `[200, 401]`, `["200", 401]`},
		"101 from 200 to 401": {`"200-299,401"`, `"2xx,401"`, `["2XX", 401]`, `["200 - 299"  ,"401"]`},
	} {
		for _, value := range values {
			if got := statusesIn(value); got != want {
				t.Errorf("%s: got %s, want %s", value, got, want)
			}
		}
	}
	for _, value := range []string{
		`true`, `{}`, `[null]`, `[[401]]`, `0`, `40`, `4011`, `600`, `-401`, `401.5`, `"4O1"`, `"40x"`, `"xxx"`, `"6xx"`, `"*"`,
		`"401 403"`, `"401;403"`, `"401-"`, `"200-999"`, `"2xx-4xx"`, `"401,login"`, `"!500"`, `"４０１"`,
	} {
		if got := statusesIn(value); !strings.Contains(got, "is not an HTTP status: write") {
			t.Errorf("%s: got %s", value, got)
		}
	}
	testutil.Equal(t, statusesIn(`"403-401"`), `the range "403-401" is empty: write the lower status first`)
}

func TestCheckDefinition_ValidatesAcceptStatus(t *testing.T) {
	for fields, want := range map[string]string{
		`"HTTP":"/","AcceptStatus":401`:              "<nil>",
		`"TCP":"h:1","AcceptStatus":""`:              "<nil>",
		`"HTTP":"/","AcceptStatus":"ok"`:             `accept_status: "ok" is not an HTTP status`,
		`"TCP":"h:1","AcceptStatus":401`:             "only for HTTP checks: remove it",
		`"HTTP":"/","GRPC":"h:1","AcceptStatus":401`: "only for HTTP checks: remove it",
	} {
		var def berth.CheckDefinition
		testutil.NoError(t, json.Unmarshal([]byte(`{"Name":"c","Interval":"1s",`+fields+`}`), &def))
		if got := fmt.Sprint(def.Validate()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}

// Older agents refuse a field that they do not know.
func TestCheckDefinition_JSONHasAcceptStatusOnlyIfItIsSet(t *testing.T) {
	text, err := json.Marshal(berth.CheckDefinition{AcceptName: "x", AcceptStatus: berth.StatusList{}, CheckTarget: berth.CheckTarget{HTTP: "/"}})
	testutil.NoError(t, err)
	testutil.Equal(t, string(text), `{"HTTP":"/"}`)
}

func FuzzStatusList(f *testing.F) {
	for _, seed := range []string{`401`, `"200-299,401"`, `["3xx", 401.0]`, `"403-401"`, `[null, {}]`, `401,403`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var list, stored berth.StatusList
		if json.Unmarshal(value, &list) != nil {
			list = berth.StatusList{strings.ToValidUTF8(string(value), "?")}
		}
		set, err := list.Parse()
		for status := range set {
			if err != nil || status < 100 || status > 599 {
				t.Fatalf("%q gives %d, and the error %v", list, status, err)
			}
		}
		text, err := json.Marshal(list)
		testutil.NoError(t, err)
		testutil.NoError(t, json.Unmarshal(text, &stored))
		testutil.Equal(t, stored, list)
	})
}
