package localsocket

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
)

// Recovery is this agent's side of `berth recover`.
type Recovery interface {
	Survey(ctx context.Context) (recovery.Survey, error)
	Hosts() []recovery.Host
	SaveOwn(w io.Writer) error
	Writes(other recovery.Baseline) recovery.Writes
	Take(ctx context.Context, step recovery.Step) error
}

// Admin is the socket in the data directory at which the host's owner sets up and repairs the cluster.
type Admin struct {
	Log        *slog.Logger
	DataDir    string
	ACLReset   http.Handler // gets all requests but those of `berth init` and `berth recover`
	Recovery   Recovery
	Enrollment interface{ Status() enroll.Status }
	Token      Token
	Leave      func() // begins the leave that ends this host's membership
}

// Run serves the socket until ctx ends.
func (a Admin) Run(ctx context.Context) error {
	file := filepath.Join(a.DataDir, enroll.AdminSocket)
	l := awaitSocket(ctx, file, a.Log, "the admin socket cannot be opened, `berth acl reset` does not work on this host")
	if l == nil {
		return nil
	}
	return serveSocket(ctx, "admin socket", l, a.handler())
}

func (a Admin) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", a.ACLReset)
	handleRecovery(mux, a.Recovery)
	mux.HandleFunc("GET "+enroll.PathStatus, func(w http.ResponseWriter, _ *http.Request) {
		status := a.Enrollment.Status()
		status.RootCLI = a.Token.Ready(status.ACLMode == berth.ACLOff)
		writeJSON(w, status)
	})
	mux.HandleFunc("POST "+enroll.PathLeave, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "0")
		_ = http.NewResponseController(w).Flush() // the socket closes before the leave ends
		a.Leave()
	})
	return mux
}

func writeJSON(w http.ResponseWriter, result any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // the client sees a short body as an error
}

// handleRecovery adds the requests of `berth recover` to the admin socket. They need no token, since tokens may need a leader.
func handleRecovery(mux *http.ServeMux, r Recovery) {
	respond := func(w http.ResponseWriter, result any, err error) {
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		writeJSON(w, result)
	}
	mux.HandleFunc("GET "+recovery.PathSurvey, func(w http.ResponseWriter, req *http.Request) {
		survey, err := r.Survey(req.Context())
		respond(w, survey, err)
	})
	mux.HandleFunc("GET "+recovery.PathHosts, func(w http.ResponseWriter, _ *http.Request) { respond(w, r.Hosts(), nil) })
	mux.HandleFunc("GET "+recovery.PathOwn, func(w http.ResponseWriter, _ *http.Request) {
		var archive bytes.Buffer
		err := r.SaveOwn(&archive)
		respond(w, archive.Bytes(), err)
	})
	mux.HandleFunc("POST "+recovery.PathWrites, func(w http.ResponseWriter, req *http.Request) {
		var other recovery.Baseline
		err := json.NewDecoder(req.Body).Decode(&other)
		respond(w, r.Writes(other), err)
	})
	mux.HandleFunc("POST "+recovery.PathStep, func(w http.ResponseWriter, req *http.Request) {
		var step recovery.Step
		err := json.NewDecoder(req.Body).Decode(&step)
		if err == nil {
			err = r.Take(req.Context(), step)
		}
		respond(w, step, err)
	})
}
