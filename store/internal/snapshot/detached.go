package snapshot

import (
	"fmt"
	"io"
	"time"

	"berth/store/archive"
	"berth/store/state"
)

// SaveDetached is Save for a state that no running raft describes.
func SaveDetached(w io.Writer, dir string, r *state.Reader, from Origin) error {
	return Save(w, dir, r, from, func(index uint64, size int64) archive.Meta {
		return archive.Meta{ID: fmt.Sprintf("1-%d-%d", index, time.Now().UnixMilli()), Version: 1, Term: 1, Index: index, Size: size}
	})
}
