package testutil

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

// recorder is a test whose failure can be looked at.
type recorder struct {
	testing.TB
	cleanup func()
	failed  bool
}

func (r *recorder) Cleanup(f func())      { r.cleanup = f }
func (r *recorder) Errorf(string, ...any) { r.failed = true }

func TestStart_FailsTheTestWithItsFunction(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		err          error
		waits, fails bool
	}{
		"ends well":               {nil, true, false},
		"is cancelled":            {fmt.Errorf("run: %w", context.Canceled), true, false},
		"fails at once":           {broken, false, true},
		"fails to stop":           {broken, true, true},
		"is cancelled, and fails": {errors.Join(context.Canceled, broken), true, true},
	} {
		r := &recorder{TB: t}
		Start(r, func(ctx context.Context) error {
			if c.waits {
				<-ctx.Done()
			}
			return c.err
		})
		if r.cleanup(); r.failed != c.fails {
			t.Errorf("a function that %s: the test failed: %v", name, r.failed)
		}
	}
}
