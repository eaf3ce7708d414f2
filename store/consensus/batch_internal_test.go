package consensus

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// The write of a roster outlives its caller's context, so a stop of the server waits for its answer.
func TestBatcher_RefusesAfterItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBatcher(new(Log))
		stopped, stop := context.WithCancel(t.Context())
		stop()
		testutil.NoError(t, b.run(stopped))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for range 4 * cap(b.queue) {
			if _, err := b.propose(ctx, nil); !errors.Is(err, berth.ErrClosed) {
				t.Fatal(err)
			}
		}
	})
}
