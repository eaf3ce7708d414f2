package labels

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestChecks_AcceptStatus(t *testing.T) {
	const web = "label SERVICE_CHECK_HTTP=/\n"
	for lines, want := range map[string]string{
		web: "",
		web + "label SERVICE_CHECK_ACCEPT_STATUS=401":                                         "401",
		web + `label SERVICE_CHECK_ACCEPT_STATUS="3xx, 401"`:                                  "3xx, 401",
		web + "env SERVICE_80_CHECK_ACCEPT_STATUS=403\nlabel SERVICE_CHECK_ACCEPT_STATUS=401": "403",
		web + "label SERVICE_80_CHECK_ACCEPT_STATUS=\nlabel SERVICE_CHECK_ACCEPT_STATUS=401":  "",
		"label SERVICE_CHECK_2_HTTPS=/\nenv SERVICE_CHECK_2_ACCEPT_STATUS=200-299,401":        "200-299,401",
		"label SERVICE_CHECK_TCP=true\nlabel SERVICE_CHECK_ACCEPT_STATUS=401":                 "",
		web + "label SERVICE_CHECK_ACCEPT_STATUS=401,4O3":                                     "", // The check stays strict.
	} {
		checks, _ := checksOf(t, nil, lines)
		testutil.Equal(t, len(checks), 1)
		got := checks[0].AcceptStatus
		if strings.Join(got, "|") != want || (got == nil) != (want == "") {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}

func TestReports_AcceptStatus(t *testing.T) {
	const web, meant = "label SERVICE_8080_CHECK_HTTP=/\n", "did you mean SERVICE_8080_CHECK_ACCEPT_STATUS?"
	for text, want := range map[string]string{
		web + "label SERVICE_8080_CHECK_ACCEPT_STATUS=401":                         "",
		web + "label SERVICE_8080_CHECK_ACCEPT_STATUS=8081":                        `"8081" is not an HTTP status: write`,
		web + "label SERVICE_8080_CHECK_ACCEPT_STATUS=true":                        `"true" is not an HTTP status: write`,
		web + "label SERVICE_8080_CHECK_ACCEPT_STATUSES=401":                       meant,
		web + "label SERVICE_8080_CHECK_STATUS=401":                                meant,
		web + "label SERVICE_8080_CHECK_HTTP_STATUS=200,401":                       meant,
		web + "label SERVICE_8080_CHECK_EXPECTED_CODES=2xx":                        meant,
		web + "label SERVICE_8081_CHECK_ACCEPT_STATUS=401":                         meant,
		web + "label SERVICE_8080_CHECK_HTTP_STATUS=passing":                       "checks have no such key",
		"label SERVICE_8080_CHECK_ACCEPT_STATUS=401":                               "there is no such check; add SERVICE_8080_CHECK_HTTP",
		"label SERVICE_8080_CHECK_TCP=true\nlabel SERVICE_CHECK_ACCEPT_STATUS=401": "remove it, or use SERVICE_8080_CHECK_HTTP",
	} {
		got := strings.Join(reports(t, named+text), "\n")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
