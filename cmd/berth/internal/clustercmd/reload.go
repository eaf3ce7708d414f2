package clustercmd

import (
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/backoff"
)

func reloadCommand(e *cli.Env, _ []string) int {
	done, err := e.Agent.Agent().Reload(e.Ctx)
	if err != nil {
		return e.Errorf("Error reloading: %v", err)
	}
	e.Printf("Configuration reload triggered")
	if len(done.Applied) > 0 {
		e.Printf("Changed and in force: %s", strings.Join(done.Applied, ", "))
	}
	if len(done.NeedsRestart) > 0 {
		e.Printf("Changed, but needs a restart: %s", strings.Join(done.NeedsRestart, ", "))
	}
	if slices.ContainsFunc(done.Applied, func(key string) bool { return slices.Contains(modeKeys, key) }) {
		showNewMode(e)
	}
	return 0
}

// modeKeys are the options that make the mode of access control.
var modeKeys = []string{"acl.enabled", "acl.default_policy", "acl.dry_run"}

// modeWait is how long the leader may need to change the mode after the last server has a new configuration.
const modeWait = 3 * time.Second

// showNewMode prints the status after a reload. While the servers agree on a new mode, it first waits until the leader has changed it.
func showNewMode(e *cli.Env) {
	for end := time.Now().Add(modeWait); backoff.Sleep(e.Ctx, 100*time.Millisecond) == nil; {
		s, err := e.Agent.ACL().Status(e.Ctx)
		if err != nil {
			return // no server answers: the reload itself has succeeded
		}
		if _, agreed := aclview.OtherModes(s); !agreed || time.Now().After(end) {
			e.Text("\n" + strings.TrimSuffix(aclview.Status(s), "\n"))
			return
		}
	}
}
