package runner

import (
	"context"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestFinish_OutlastsCtrlC(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	out, err := Finish(ctx, System{}, "echo", "done")
	testutil.NoError(t, err)
	testutil.Equal(t, out, "done")
}

func TestFinish_ReportsBothStreamsOfAFailure(t *testing.T) {
	_, err := Finish(t.Context(), System{}, "sh", "-c", "echo out; echo err >&2; exit 3")
	if err == nil || !strings.HasSuffix(err.Error(), ": exit status 3: err: out") {
		t.Error(err)
	}
}

func TestSystem_EndsAProgramAtTheLimit(t *testing.T) {
	_, err := System{Limit: time.Millisecond}.Run(t.Context(), "", "sleep", "10")
	if err == nil || !strings.Contains(err.Error(), "did not end in time") {
		t.Error(err)
	}
}

func TestRun_AJobWaitsForTheOutputOfItsChildren(t *testing.T) {
	t.Parallel()
	out, err := System{Limit: JobLimit}.Run(t.Context(), "", "sh", "-c", "(sleep 1.5; echo late) &")
	testutil.NoError(t, err)
	testutil.Equal(t, out, "late\n")
}
