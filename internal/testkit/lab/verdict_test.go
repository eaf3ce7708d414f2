//go:build hosts

package lab

import (
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/test/caller/call"
)

func TestFaults(t *testing.T) {
	start := time.Unix(1000, 0)
	// Each word is a round, a second after the last. Each letter is an address: right, failed or wrong.
	rounds := func(text string) (sent []request) {
		for i, round := range strings.Fields(text) {
			for _, outcome := range round {
				r := request{Call: Call{Want: "r"}, At: start.Add(time.Duration(i) * time.Second), Identity: string(outcome)}
				if outcome == 'f' {
					r.Error = "refused"
				}
				sent = append(sent, r)
			}
		}
		return sent
	}
	long := strings.Repeat("f ", 12)
	for _, c := range []struct {
		rounds    string
		explained time.Duration
		want      string
	}{
		{"r f f r", 0, ""},
		{"r rw r", 0, "misdirected"},
		{"r " + long, 0, "failed"},
		{strings.Repeat("rf ", 12), 0, "failed"},
		{"r " + long, 5 * time.Second, ""},
		{"r " + long + "r " + long, 5 * time.Second, "failed"},
	} {
		var kinds []string
		for _, fault := range new(Client).faults(rounds(c.rounds), []time.Time{start.Add(c.explained)}) {
			kinds = append(kinds, strings.TrimSuffix(strings.Fields(fault)[0], ":"))
		}
		testutil.Equal(t, c.rounds+strings.Join(kinds, " "), c.rounds+c.want)
	}
}

func TestFaults_LookupsThatMuslLosesToTheFallback(t *testing.T) {
	c, began := &Client{muslWarned: true}, time.Now()
	sent := make([]request, 40) // one a second; the first 20 find no address
	for i := range sent {
		sent[i] = request{At: began.Add(time.Duration(i) * time.Second), Via: call.Musl, Nameservers: 2, Error: "failed"}
		if i >= 20 {
			sent[i].Address = "10.0.0.1:80"
		}
	}
	testutil.Equal(t, len(c.faults(sent[:20], nil)), 0)
	testutil.Equal(t, len(c.faults(sent[:25], nil)), 0)
	testutil.Equal(t, len(c.faults(sent, nil)), 1)
	testutil.Equal(t, len(c.faults(sent, []time.Time{began.Add(-time.Second)})), 1)
	testutil.Equal(t, c.faults(sent, []time.Time{sent[15].At}), []string(nil))
}
