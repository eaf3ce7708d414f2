package daemon

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"berth"
	"berth/daemon/internal/backup"
	"berth/daemon/internal/hostreport"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/store"
	"berth/store/state"
)

// Paths on the server port. They are not part of the HTTP API: only agents reach them.
const (
	pathList    = "/internal/problems/list"
	pathReport  = "/internal/problems/report"
	pathDismiss = "/internal/problems/dismiss"
	pathLedger  = "/internal/problems/notified"
	pathSent    = "/internal/problems/sent"
)

// listTimeout bounds the notifier's wait for the leader's list.
const listTimeout = 15 * time.Second

// openProblems makes the list of problems, and the parts that feed it or act on it.
func (d *daemon) openProblems() (err error) {
	node, peers := d.cfg.Node.Name, problemPeers{d}
	d.reporter = &hostreport.Reporter{Options: d.cfg, Store: reported{d.store}, Agent: d.agent, Listeners: d.listeners}
	if d.reporter.Dismissals, err = problems.LoadDismissals(d.cfg.Node.DataDir, d.part("problems")); err != nil {
		return err
	}
	d.monitor = problems.NewMonitor(d.cfg.Node.Datacenter, node, monitored{d.store, d}, peers)
	d.store.OnChange(d.monitor.CatalogChanged)
	d.backups = backup.New(node, d.cfg.Backup, newBackupSource(d.store, d.cfg.Node.Datacenter), d.part("backup"))
	ledger := datadir.Notified.In(d.cfg.Node.DataDir).Path
	d.notifier, err = notify.New(node, ledger, d.cfg.Notify, peers, d.part("notify"))
	return err
}

// connectReporter gives the reporter the parts that are made after it.
func (d *daemon) connectReporter() {
	r := d.reporter
	r.DNS, r.Backups, r.Reloader = d.dns, d.backups, d.reloader
	r.Sources = []problems.Source{d.store, d.agent, d.api, d.dns, d.notifier}
	if d.docker != nil {
		r.Docker, r.Explainer, r.Sources = d.docker, d.explainer(), append(r.Sources, d.docker)
	}
}

// reported is hostreport.Store.
type reported struct{ *store.Store }

func (r reported) Catalog() state.View { return r.View().View }

func (r reported) Unreachable() []string {
	hosts, _ := store.LiveOf(r.Store).Hosts()
	return hosts.Unreachable
}

// problemPeers carries reports, the list and the ledger of notifications between agents.
type problemPeers struct{ *daemon }

// handler answers the paths above, and passes all others to api.
func (p problemPeers) handler(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var out any
		var err error
		switch r.URL.Path {
		case pathList:
			if p.store.Leader() != "" && p.store.Forward(w, r, berth.Route{Leader: true}) {
				return
			}
			var result problems.Result
			result, err = p.monitor.Current(r.Context())
			out = result.Problems
		case pathReport:
			out = p.reporter.Report()
		case problems.PushPath:
			var push problems.Push
			if err = json.NewDecoder(r.Body).Decode(&push); err == nil {
				out = p.monitor.Receive(r.URL.Query().Get("node"), push)
			}
		case pathDismiss:
			err = p.reporter.Dismiss(r.URL.Query().Get("id"))
		case pathLedger, pathSent:
			var theirs notify.Ledger
			err = json.NewDecoder(r.Body).Decode(&theirs)
			if p.notifier.Merge(theirs); r.URL.Path == pathLedger {
				out = p.notifier.Ledger()
			} else if r.URL.Query().Has("digest") {
				out = p.notifier.Ledger().Digest()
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
func (p problemPeers) agentOf(node string) *client.Client {
	return client.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if node == p.cfg.Node.Name || !p.store.Forward(w, r, berth.Route{Node: node}) {
			p.handler(http.NotFoundHandler()).ServeHTTP(w, r)
		}
	}))
}

func (p problemPeers) Report(ctx context.Context, node string) (*problems.Report, error) {
	out := new(problems.Report)
	return out, p.agentOf(node).Get(ctx, pathReport, nil, out)
}

func (p problemPeers) Dismiss(ctx context.Context, node, id string) error {
	return p.agentOf(node).Put(ctx, pathDismiss, client.Query("id", id), nil, nil)
}

func (p problemPeers) Members() []berth.Member { return p.store.Members(false) }

func (p problemPeers) InTouch() bool { return inTouch(p.store) }

// inTouch reports whether the agent keeps up with a leader.
func inTouch(s *store.Store) bool { return s.Leader() != "" && s.Staleness() == nil }

func (p problemPeers) Announce(value string) { p.store.AnnounceNotifier(value) }

func (p problemPeers) Problems(ctx context.Context) (list []problems.Problem, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	err = p.agentOf(p.cfg.Node.Name).Get(ctx, pathList, nil, &list)
	return list, err
}

// Digest uses a path that older agents have too. They respond with null.
func (p problemPeers) Digest(ctx context.Context, node string) (digest string, err error) {
	err = p.agentOf(node).Put(ctx, pathSent, client.Query("digest", "1"), notify.Ledger{}, &digest)
	return digest, err
}

func (p problemPeers) Exchange(ctx context.Context, node string, own notify.Ledger) (theirs notify.Ledger, err error) {
	err = p.agentOf(node).Put(ctx, pathLedger, nil, own, &theirs)
	return theirs, err
}

func (p problemPeers) Tell(ctx context.Context, node string, news notify.Ledger) error {
	return p.agentOf(node).Put(ctx, pathSent, nil, news, nil)
}
