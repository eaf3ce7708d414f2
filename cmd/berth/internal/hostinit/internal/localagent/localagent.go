// Package localagent is the client of this host's agent, at the sockets in its data directory.
package localagent

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"time"

	"berth/internal/client"
	"berth/internal/join/enroll"
)

// PollEvery is the pause between two requests of a wait.
const PollEvery = 100 * time.Millisecond

// ErrOlder is for an agent that does not know a request.
var ErrOlder = errors.New("the running agent is older than this program: restart it first")

// Agent may be stopped: each request connects anew.
type Agent struct {
	Admin *client.Client // needs no token, and no leader
	CLI   *client.Client // adds the token of root's commands
}

// In returns the agent of a data directory. Its clients ignore the user's variables.
func In(dataDir string) Agent {
	return Agent{
		Admin: client.AtSocket(filepath.Join(dataDir, enroll.AdminSocket)),
		CLI:   client.AtSocket(filepath.Join(dataDir, enroll.CLISocket)),
	}
}

// Status fails unless the agent responds within seconds.
func (a Agent) Status(ctx context.Context) (status enroll.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	err = a.Admin.Get(ctx, enroll.PathStatus, nil, &status)
	return status, err
}

// HasLeader asks anew whether this is a server with a leader. One that a survey has found may be on the other side of a fork.
func (a Agent) HasLeader(ctx context.Context) bool {
	s, err := a.Status(ctx)
	return err == nil && s.HasLeader && s.Server
}

// Leave asks the agent to leave the cluster and end. It tries for a while, because one that is starting may have joined already.
func (a Agent) Leave(ctx context.Context) (asked bool) {
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(PollEvery) {
		if a.Admin.Call(ctx, http.MethodPost, enroll.PathLeave, nil, nil, nil) == nil {
			return true
		}
	}
	return false
}

// Refusal returns an agent's reason without the status.
func Refusal(err error) error {
	if client.HasStatus(err, http.StatusNotFound) {
		return ErrOlder
	}
	if refused, ok := errors.AsType[*client.StatusError](err); ok {
		return errors.New(refused.Text)
	}
	return err
}
