package store

import (
	"context"
	"net/http"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/internal/readindex"
	"berth/store/command"
	"berth/store/internal/coordinates"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// role is what a server and a client agent do differently. *server and *client are the two roles.
type role interface {
	start() error                         // takes part in the cluster
	loops() []func(context.Context) error // run while the store runs
	stop() error                          // ends what start began
	close()                               // frees what an agent that is not run has opened
	endpoints(api http.Handler) http.Handler

	state() *state.Store            // where reads come from; a restore replaces it
	synced() bool                   // the state has been filled
	readable(consistent bool) error // why the state does not answer a read
	leader() string                 // address of the leader, "" while there is none
	knowsLeader() bool              // for the header of a read
	lastContact() time.Duration     // lag: since this agent had all that the leader had committed

	pick(leader bool, avoid string) (peer, error) // a server for a request, not the one at avoid; an error when there is none now
	forward(w http.ResponseWriter, r *http.Request, route berth.Route) (answered bool)
	leaderIs(addr string)   // another server named the leader
	serverGone(addr string) // it did not answer

	whyNoLeader() string // with the remedy
	// findings lists what is wrong with this role's own parts. ifStale says what to check if its state is out of date.
	findings() (list []problems.Finding, ifStale string)

	firstMode() string  // of access control, while the state has none
	holdsACL() []string // the agents for whose sake the mode stays as it is
	// deniesAlone returns nil if the state may deny an unknown token although no leader can be asked, and else why not.
	deniesAlone(noLeader error) error
	// editKeys changes the gossip keys in the roster; false: serf's keyring has to do it.
	editKeys(ctx context.Context, q rpc.KeyringRequest) (done bool, err error)
	readIndex() *readindex.Client // nil on a server

	lookAgain()                                  // a node was removed: the leader adds it again if its agent lives
	tune(c RaftConfig) (apply func(), err error) // for a reload
	stats(all map[string]map[string]string)      // adds its own
}

// peer is a server that does something for a request: this one (`localPeer`), or another one (`remote`). The error rpc.ErrRetry says
// that surely nothing was done, and that another server may be tried.
type peer interface {
	address() string

	// Only the leader does these.
	propose(ctx context.Context, c command.Command) (command.Result, error)
	renewSession(ctx context.Context, id string) (*berth.Session, error)
	removeServer(ctx context.Context, id string) error
	nodeState(ctx context.Context, name string) (*berth.NodeServices, error)
	token(ctx context.Context, hash string) (index uint64, err error) // from which on all states have the token; 0: there is none

	// Every server does these.
	execute(ctx context.Context, query string, from berth.QuerySource, limit int) (*berth.QueryResult, uint64, error)
	datacenters(ctx context.Context) ([]string, error)
	updateCoordinate(ctx context.Context, c coordinates.Update) error

	// answer has the server answer a request of the API; false: the request runs in this process.
	answer(w http.ResponseWriter, r *http.Request, body *replay) (answered bool, err error)
}
