package replica

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/store/state"
)

// The file follows each change, so that an agent that was killed knows the newest services. The
// pause after a write grows with its size, which bounds the load on the disk.
const (
	savePauseMin = 250 * time.Millisecond
	savePauseMax = 30 * time.Second
	saveRate     = 512 << 10 // bytes per second
)

// version is the copy at one index.
type version struct {
	state     *state.Reader
	entryHash uint64
}

// changed has the present copy saved. It does not wait for the disk.
func (r *Replica) changed() {
	if r.file == "" {
		return
	}
	r.unsaved.Store(&version{r.State().Read(), r.entryHash})
	select {
	case r.wakeSaver <- struct{}{}:
	default:
	}
}

// keepSaved writes the file after changes until ctx ends, and then a last time.
func (r *Replica) keepSaved(ctx context.Context) {
	defer r.save()
	for {
		if r.unsaved.Load() == nil {
			select {
			case <-ctx.Done():
				return
			case <-r.wakeSaver:
				continue
			}
		}
		if backoff.Sleep(ctx, r.save()) != nil {
			return
		}
	}
}
