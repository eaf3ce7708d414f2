//go:build since040

package embedder

import (
	"time"

	"berth/httpapi"
)

func Backup(c httpapi.Config) {
	b := c.Backup()
	are[string](b.Node)
	are[bool](b.Enabled)
	are[time.Time](b.Last)
}
