package daemon

import (
	"errors"
	"testing"

	"berth/daemon/internal/advertised"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func TestOutcome_AStopWinsOverARestart(t *testing.T) {
	for _, restart := range []error{advertised.ErrMoved, store.ErrRejoin} {
		testutil.Equal(t, startsAgain(outcome(restart, nil, false)), true)
		testutil.NoError(t, outcome(restart, nil, true))
		testutil.NoError(t, outcome(nil, restart, true))
	}
	broken := errors.New("broken")
	testutil.Equal(t, errors.Is(outcome(broken, nil, true), broken), true)
}
