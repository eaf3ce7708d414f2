package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/text/textfile"
	"berth/store"
)

const cliTokenRetry = 250 * time.Millisecond

// cliToken is the token that the agent adds to the requests of root's commands. The commands never
// have it, so they cannot send it elsewhere. The file lets it work while no server is reachable.
type cliToken struct {
	from *store.Enrollment
	file datadir.File
	log  *slog.Logger

	server     bool
	datacenter string
	leaving    atomic.Bool // for good, not for a shutdown

	mu     sync.Mutex // guards secret and the file
	secret string
}

func (d *daemon) lendsToken() bool { return d.cfg.ACL.RootCLI && d.cfg.Node.DataDir != "" }

func newCLIToken(d *daemon) *cliToken {
	if !d.lendsToken() {
		return nil
	}
	t := &cliToken{from: d.enrollment, file: datadir.CLIToken.In(d.cfg.Node.DataDir), log: d.part("cli")}
	t.server, t.datacenter = d.cfg.Store.Server, d.cfg.Node.Datacenter
	_, _ = t.file.Load(t.log, func(text []byte) error { // a missing or corrupt token is replaced
		t.secret = textfile.Token(text)
		return nil
	})
	return t
}

func (t *cliToken) known() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.secret
}

// current replaces a token that was deleted, or that a restored snapshot does not have.
func (t *cliToken) current(ctx context.Context) (string, error) {
	known := t.known()
	if t.leaving.Load() {
		return known, nil
	}
	secret, err := t.from.CLIToken(ctx, known)
	if err != nil || secret == known {
		return t.known(), err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.secret = secret
	if err := t.file.Save(secret + "\n"); err != nil {
		t.log.Warn("the token of root's commands cannot be saved for the next start", "err", err)
	}
	return secret, nil
}

// forRequest returns the token that is valid where r will run, or "".
func (t *cliToken) forRequest(r *http.Request) string {
	secret, _ := t.current(r.Context()) // without one, the API says what is missing
	query := r.URL.Query()
	elsewhere := cmp.Or(query.Get("datacenter"), query.Get("dc"), t.datacenter) != t.datacenter
	if secret == "" || !elsewhere && !t.server {
		return secret
	}
	toPrimary := r.Method != http.MethodGet && strings.HasPrefix(r.URL.Path, "/v1/acl/")
	return t.from.WANToken(r.Context(), secret, elsewhere || toPrimary)
}

// markLeaving says that the coming leave ends this host's membership. t may be nil.
func (t *cliToken) markLeaving() {
	if t != nil {
		t.leaving.Store(true)
	}
}

// endIfLeaving revokes the token after markLeaving. t may be nil.
func (t *cliToken) endIfLeaving(ctx context.Context) {
	if t == nil || !t.leaving.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if err := t.from.EndCLIToken(ctx); err != nil {
		t.log.Warn("root's token stays valid until the servers forget this host; `berth remove` there ends it now",
			"err", err)
	}
}

// keep has the token ready before it is needed. On a first server that also bootstraps the ACLs.
func (t *cliToken) keep(ctx context.Context, s *store.Store) {
	pause := backoff.Backoff{Min: cliTokenRetry, Max: 10 * time.Second}
	for ctx.Err() == nil {
		changed, wait := s.RightsChanged(), time.Hour
		switch _, err := t.current(ctx); {
		case errors.Is(err, berth.ErrNoLeader): // nobody was asked
			changed, wait = s.LeaderChanged(), cliTokenRetry
		case err != nil:
			t.log.Debug("get the token of root's commands", "err", err)
			wait = pause.Next()
		default:
			pause.Reset()
		}
		_ = backoff.SleepOr(ctx, wait, changed)
	}
}

// cliSockets are where commands get the host's token. One that could not be opened is nil.
type cliSockets struct{ root, readers net.Listener }

// openCLISockets must precede the HTTP port: a command that finds no socket goes there, and has no token.
func (d *daemon) openCLISockets() {
	if d.lendsToken() {
		d.cliSockets.root, _ = d.listenForOwners(enroll.CLISocket) // serveCLI tries again, and reports
		d.cliSockets.readers = d.listenForReaders()
	}
}

func (s cliSockets) close() {
	for _, l := range []net.Listener{s.root, s.readers} {
		if l != nil {
			_ = l.Close()
		}
	}
}

// serveCLI serves the HTTP API to root and the agent's user, with the token of this host.
func (d *daemon) serveCLI(ctx context.Context) error {
	if d.cli == nil {
		<-ctx.Done()
		return nil
	}
	var keeper sync.WaitGroup
	defer keeper.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keeper.Go(func() { d.cli.keep(ctx, d.store) })
	keeper.Go(func() { d.serveReaders(ctx) })
	l := d.cliSockets.root
	if l == nil {
		l = d.awaitSocket(ctx, enroll.CLISocket, "the socket for root's commands cannot be opened, so they need a token")
	}
	if l == nil {
		return nil
	}
	s := &http.Server{Handler: d.api.HostHandler(d.cli.forRequest, false), ReadHeaderTimeout: 5 * time.Second}
	keeper.Go(func() {
		<-ctx.Done()
		// The API has stopped, and responses such as that to `berth leave` are on their way.
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = s.Shutdown(last)
		_ = s.Close()
	})
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("socket for root's commands: %w", err)
	}
	return nil
}

// adminHandler adds what `berth init` asks to the routes of the admin socket.
func (d *daemon) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", d.api.AdminHandler())
	handleRecovery(mux, store.NewRecovery(d.store))
	mux.HandleFunc("GET "+enroll.PathStatus, func(w http.ResponseWriter, _ *http.Request) {
		status := d.enrollment.Status()
		status.RootCLI = d.cli != nil && (d.cli.known() != "" || status.ACLMode == berth.ACLOff)
		writeJSON(w, status)
	})
	mux.HandleFunc("POST "+enroll.PathLeave, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "0")
		_ = http.NewResponseController(w).Flush() // the socket closes before the leave ends
		d.cli.markLeaving()
		d.stop(true)
	})
	return mux
}

func writeJSON(w http.ResponseWriter, result any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // the client sees a short body as an error
}
