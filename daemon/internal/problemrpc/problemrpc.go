// Package problemrpc carries host reports, dismissals, the list of problems and the ledger of notifications between agents.
// It has both sides of these requests on the server port, and keeps no state.
package problemrpc

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/problems/notify"
)

// Paths on the server port. They are not part of the HTTP API: only agents reach them.
const (
	pathList     = "/internal/problems/list"
	pathServices = "/internal/problems/services"
	pathReport   = "/internal/problems/report"
	pathDismiss  = "/internal/problems/dismiss"
	pathLedger   = "/internal/problems/notified"
	pathSent     = "/internal/problems/sent"
)

// listTimeout bounds the notifier's wait for the leader's list.
const listTimeout = 15 * time.Second

// Cluster routes requests to other agents.
type Cluster interface {
	Leader() string
	Staleness() error
	Members(wan bool) []berth.Member
	AnnounceNotifier(value string)
	Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool
}

// Reporter has this host's report.
type Reporter interface {
	Report() *problems.Report
	Dismiss(id string) error
}

// Peers is how the monitor and the notifier reach other agents. Both are made with it, and set before the first request.
type Peers struct {
	Node     string
	Cluster  Cluster
	Reporter Reporter
	Monitor  *problems.Monitor
	Notifier *notify.Notifier
}

// Handler serves the paths above, and passes all others to api.
func (p *Peers) Handler(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var out any
		var err error
		switch r.URL.Path {
		case pathList, pathServices:
			if p.Cluster.Leader() != "" && p.Cluster.Forward(w, r, berth.Route{Leader: true}) {
				return
			}
			var result problems.Result
			result, err = p.Monitor.Current(r.Context())
			out = result.Problems
			if r.URL.Path == pathServices {
				out = result.States()
			}
		case pathReport:
			out = p.Reporter.Report()
		case problems.PushPath:
			var push problems.Push
			if err = json.NewDecoder(r.Body).Decode(&push); err == nil {
				out = p.Monitor.Receive(r.URL.Query().Get("node"), push)
			}
		case pathDismiss:
			err = p.Reporter.Dismiss(r.URL.Query().Get("id"))
		case pathLedger, pathSent:
			var theirs notify.Ledger
			err = json.NewDecoder(r.Body).Decode(&theirs)
			if p.Notifier.Merge(theirs); r.URL.Path == pathLedger {
				out = p.Notifier.Ledger()
			} else if r.URL.Query().Has("digest") {
				out = p.Notifier.Ledger().Digest()
			}
		default:
			api.ServeHTTP(w, r)
			return
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(out) // the caller sees a short body as an error
	})
}

// agentOf returns a client for the agent of a node, which may be this one.
func (p *Peers) agentOf(node string) *client.Client {
	return client.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if node == p.Node || !p.Cluster.Forward(w, r, berth.Route{Node: node}) {
			p.Handler(http.NotFoundHandler()).ServeHTTP(w, r)
		}
	}))
}

func (p *Peers) Report(ctx context.Context, node string) (*problems.Report, error) {
	out := new(problems.Report)
	return out, p.agentOf(node).Get(ctx, pathReport, nil, out)
}

func (p *Peers) Dismiss(ctx context.Context, node, id string) error {
	return p.agentOf(node).Put(ctx, pathDismiss, client.Query("id", id), nil, nil)
}

func (p *Peers) Members() []berth.Member { return p.Cluster.Members(false) }

// InTouch reports whether the agent keeps up with a leader.
func (p *Peers) InTouch() bool { return p.Cluster.Leader() != "" && p.Cluster.Staleness() == nil }

func (p *Peers) Announce(value string) { p.Cluster.AnnounceNotifier(value) }

func (p *Peers) Problems(ctx context.Context) (list []problems.Problem, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = p.agentOf(p.Node).Get(ctx, pathList, nil, &list)
	return list, err
}

// Services returns nil under a leader of 0.5.0 or older, which lacks the path.
func (p *Peers) Services(ctx context.Context) (states problems.ServiceStates, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = p.agentOf(p.Node).Get(ctx, pathServices, nil, &states)
	if client.HasStatus(err, http.StatusNotFound) {
		return nil, nil
	}
	return states, err
}

// Digest uses a path that older agents have too. They respond with null.
func (p *Peers) Digest(ctx context.Context, node string) (digest string, err error) {
	err = p.agentOf(node).Put(ctx, pathSent, client.Query("digest", "1"), notify.Ledger{}, &digest)
	return digest, err
}

func (p *Peers) Exchange(ctx context.Context, node string, own notify.Ledger) (theirs notify.Ledger, err error) {
	err = p.agentOf(node).Put(ctx, pathLedger, nil, own, &theirs)
	return theirs, err
}

func (p *Peers) Tell(ctx context.Context, node string, news notify.Ledger) error {
	return p.agentOf(node).Put(ctx, pathSent, nil, news, nil)
}
