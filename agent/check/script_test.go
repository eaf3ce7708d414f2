package check

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestScript_OutputNamesTheSignal(t *testing.T) {
	for script, want := range map[string]string{
		"kill -KILL $$":           "Killed by signal SIGKILL (killed)",
		"echo half; kill -SYS $$": "Killed by signal SIGSYS (bad system call): half\n",
		"echo half; exit 159":     "half\n",
		"exit 2":                  "",

		`exec 2>&-; sh -c 'kill -SYS $$'; exit`: "Exit code 159, which a shell gives for signal " +
			"SIGSYS (bad system call)",
	} {
		r := &scriptRunner{args: []string{"sh", "-c", "ulimit -c 0; " + script}, timeout: time.Minute, outputMax: 4096}
		testutil.Equal(t, r.Run(t.Context()), Result{Status: berth.StatusCritical, Output: want})
	}
}
