//go:build since040

package embedder

import (
	"time"

	"berth/httpapi"
)

func _(c httpapi.Config) (string, bool, time.Time) {
	b := c.Backup()
	return b.Node, b.Enabled, b.Last
}
