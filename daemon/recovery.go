package daemon

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"

	"berth/internal/datadir"
	"berth/internal/join/recoveryplan"
	"berth/store"
)

// handleRecovery adds the requests of `berth recover` to the admin socket. They need no token, since tokens may need a leader.
func handleRecovery(mux *http.ServeMux, r store.Recovery) {
	respond := func(w http.ResponseWriter, result any, err error) {
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		writeJSON(w, result)
	}
	mux.HandleFunc("GET "+recoveryplan.PathSurvey, func(w http.ResponseWriter, req *http.Request) {
		survey, err := r.Survey(req.Context())
		respond(w, survey, err)
	})
	mux.HandleFunc("GET "+recoveryplan.PathHosts, func(w http.ResponseWriter, _ *http.Request) { respond(w, r.Hosts(), nil) })
	mux.HandleFunc("GET "+recoveryplan.PathOwn, func(w http.ResponseWriter, _ *http.Request) {
		var archive bytes.Buffer
		err := r.SaveOwn(&archive)
		respond(w, archive.Bytes(), err)
	})
	mux.HandleFunc("POST "+recoveryplan.PathWrites, func(w http.ResponseWriter, req *http.Request) {
		var other recoveryplan.Baseline
		err := json.NewDecoder(req.Body).Decode(&other)
		respond(w, r.Writes(other), err)
	})
	mux.HandleFunc("POST "+recoveryplan.PathStep, func(w http.ResponseWriter, req *http.Request) {
		var step recoveryplan.Step
		err := json.NewDecoder(req.Body).Decode(&step)
		if err == nil {
			err = r.Take(req.Context(), step)
		}
		respond(w, step, err)
	})
}

// withRecoveryHint adds the remedy to the error of an agent whose files `berth recover` has changed only in part.
func withRecoveryHint(err error, dataDir string) error {
	if _, unmarked := os.Stat(datadir.RecoveryBegun.In(datadir.Current(dataDir)).Path); err == nil || unmarked != nil {
		return err
	}
	return fmt.Errorf("`berth recover` was interrupted on this host: run it again, with the same FILE if it had one. "+
		"Until then the agent cannot start: %w", err)
}
