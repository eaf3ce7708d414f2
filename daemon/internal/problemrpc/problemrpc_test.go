package problemrpc

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/internal/testkit/testutil"
)

// agent reports its own name, and reaches the others directly.
type agent struct {
	Cluster
	name string
	all  map[string]*Peers
}

func (a agent) Report() *problems.Report { return &problems.Report{Labelled: []string{a.name}} }
func (a agent) Dismiss(id string) error  { return fmt.Errorf("%s keeps %s", a.name, id) }

func (a agent) Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool {
	a.all[route.Node].Handler(nil).ServeHTTP(w, r)
	return true
}

// firstOfTwo returns the Peers of n1, in a cluster with n2.
func firstOfTwo(t *testing.T) *Peers {
	all := map[string]*Peers{}
	for _, name := range []string{"n1", "n2"} {
		a := agent{name: name, all: all}
		p := &Peers{Node: name, Cluster: a, Reporter: a}
		notifier, err := notify.New(name, "", notify.Config{}, p, testutil.Logger(t))
		testutil.NoError(t, err)
		p.Notifier, all[name] = notifier, p
	}
	return all["n1"]
}

func TestPeers_ReachTheNamedHost(t *testing.T) {
	p := firstOfTwo(t)
	for _, node := range []string{"n1", "n2"} {
		report, err := p.Report(t.Context(), node)
		testutil.NoError(t, err)
		testutil.Equal(t, report.Labelled, []string{node})
		testutil.Equal(t, strings.Contains(fmt.Sprint(p.Dismiss(t.Context(), node, "p7")), node+" keeps p7"), true)
	}
}

func TestPeers_ShareTheLedger(t *testing.T) {
	p, news := firstOfTwo(t), notify.Ledger{"p7": {Event: "opened", Time: time.Now()}}
	testutil.NoError(t, p.Tell(t.Context(), "n2", news))
	digest, err := p.Digest(t.Context(), "n2")
	testutil.NoError(t, err)
	testutil.Equal(t, digest, news.Digest())
	theirs, err := p.Exchange(t.Context(), "n2", notify.Ledger{})
	testutil.NoError(t, err)
	testutil.Equal(t, theirs["p7"].Event, "opened")
}
