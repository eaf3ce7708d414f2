//go:build fault

package fault

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// breakSync makes fsync and fdatasync of the host's process return an error such as ENOSPC, while its
// writes succeed. A full tmpfs cannot do that: it refuses the write. With once, only the first call
// of each thread fails. breakSync returns after the first failure.
func (h *host) breakSync(errno string, once bool) (mend func()) {
	h.t.Helper()
	inject := "inject=fsync,fdatasync:error=" + errno
	if once {
		inject += ":when=1"
	}
	file := filepath.Join(h.dir, "strace")
	out, err := os.Create(file)
	testutil.NoError(h.t, err)
	defer out.Close()
	// In the host's namespace, the janitor finds it.
	cmd := exec.Command("ip", "netns", "exec", h.ns, "strace", "-f", "-y", "-p", fmt.Sprint(h.pid()),
		"-e", "trace=fsync,fdatasync", "-e", "signal=none", "-e", inject)
	cmd.Stderr = out
	testutil.NoError(h.t, cmd.Start())
	testutil.Eventually(h.t, patience(10*time.Second), 10*time.Millisecond, func() error {
		if b, _ := os.ReadFile(file); !bytes.Contains(b, []byte("INJECTED")) {
			return fmt.Errorf("strace has made no fsync of %s fail: %s", h.name, cutText(string(b)))
		}
		return nil
	})
	return func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it detaches
		_ = cmd.Wait()
	}
}

// failSync expects the server to write its log again without a restart.
func (s *schedule) failSync() {
	s.settle()
	h := s.pick(s.servers)
	errno, once := []string{"ENOSPC", "EIO"}[s.rnd.IntN(2)], s.rnd.IntN(2) == 0
	s.note("fsync returns %s on %s; once: %v", errno, h.name, once)
	mend := h.breakSync(errno, once)
	if !once {
		time.Sleep(s.between(200, 3000))
	}
	mend()
	// The limit of settle is too long here: a stuck log goes on once a snapshot replaces it.
	next := s.leaderStats().Commit + 10
	s.await(5*time.Second, 100*time.Millisecond, func() error { return h.refilledTo(next) })
	s.settle()
}

// startWithoutSync starts an agent whose fsync and fdatasync do not return.
func (h *host) startWithoutSync() {
	h.wrap = []string{"strace", "-f", "--seccomp-bpf", "-o", os.DevNull,
		"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=600s",
		"setpriv", "--pdeathsig", "KILL"} // the agent ends with strace
	h.Start()
}

// A lone server elects itself at its start, which takes several fsyncs. DNS needs none of them.
func TestPromise_BusyDisk_RestartedAgentAnswers(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1})
	h := c.servers[0]
	name := c.serve(h, "web")
	h.Stop()
	h.startWithoutSync()
	defer h.Kill()
	c.awaitAddress(name, h)
}
