package diagcmd

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// readBackup asks this host if it is a server, and else one of its servers.
func (o *overview) readBackup(e *cli.Env) {
	backup, ok, _ := get(o, e, "Backup", func(c *client.Client) (apitypes.Backup, error) {
		backup, err := c.Operator().Backup(e.Ctx)
		if client.HasStatus(err, http.StatusNotFound) {
			err = errors.New("an agent is older than 0.4.0")
		}
		return backup, err
	})
	if ok {
		o.Cluster.Backup = &backup
	}
}

func (o *overview) backupText() string {
	switch b := o.Cluster.Backup; {
	case b == nil:
		return o.unknown("Backup")
	case !b.Enabled:
		return "none: backup.directory is not set on " + b.Node
	case b.Last.IsZero():
		return "none yet on " + b.Node
	default:
		return age(time.Since(b.Last)) + " ago, on " + b.Node
	}
}

// age keeps the largest unit that counts at least two.
func age(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%dd", d/day)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return fmt.Sprintf("%ds", max(d, 0)/time.Second)
}
