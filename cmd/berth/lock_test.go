package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

func TestLock_RunsTheCommandAndCleansUp(t *testing.T) {
	s := newFakeStore(t)
	r := s.run(t, "", "lock", "app/lock", "echo", "held=$CONSUL_LOCK_HELD")
	testutil.Equal(t, r, result{0, "held=true\n", ""})
	testutil.Equal(t, s.names(), []string{})
	testutil.Equal(t, s.run(t, "", "lock", "app/lock", "exit 3").status, 1)
	testutil.Equal(t, s.run(t, "", "lock", "-child-exit-code", "app/lock", "exit 3").status, 2)
	testutil.Equal(t, s.run(t, "fed", "lock", "-pass-stdin", "app/lock", "cat").stdout, "fed")
	testutil.Equal(t, s.run(t, "", "lock", "-n", "3", "app/sem", "echo", "in").stdout, "in\n")
}

func TestLock_SaysWhenNoSessionLastsForTheRetries(t *testing.T) {
	s := newFakeStore(t)
	testutil.Equal(t, s.run(t, "", "lock", "-monitor-retry=86392", "app", "echo in"), result{0, "in\n", ""})
	r := s.run(t, "", "lock", "-monitor-retry=999999", "app", "echo in")
	if r.status != 0 || r.stdout != "in\n" || !strings.Contains(r.stderr, "counts as 86392") {
		t.Errorf("got %+v", r)
	}
}

// TestLock_Excludes: a second client waits for the first, until its timeout.
func TestLock_Excludes(t *testing.T) {
	for _, n := range []int{1, 2} {
		t.Run(fmt.Sprint("limit ", n), func(t *testing.T) {
			s := newFakeStore(t)
			limit := fmt.Sprint("-n=", n)
			stop := filepath.Join(t.TempDir(), "stop")
			first := make(chan result, n)
			for range n {
				go func() {
					first <- s.run(t, "", "lock", limit, "app", "while [ ! -e "+stop+" ]; do sleep 0.02; done; echo done")
				}()
			}
			testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error { return s.taken(n) })
			r := s.run(t, "", "lock", limit, "-timeout", "200ms", "app", "echo", "in")
			if r.status != 1 || r.stdout != "" || !strings.Contains(r.stderr, "the lock was not free within 200ms") {
				t.Errorf("while it is held: %+v", r)
			}
			next := make(chan result, 1)
			go func() { next <- s.run(t, "", "lock", limit, "app", "echo", "in") }()
			testutil.Equal(t, berthCommand(t, nil, "", "keygen").status, 0)
			writeFile(t, stop)
			for range n {
				testutil.Equal(t, (<-first).stdout, "done\n")
			}
			testutil.Equal(t, (<-next).stdout, "in\n")
		})
	}
}

// taken tells whether n clients have the lock or semaphore below app.
func (s *fakeStore) taken(n int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	kv := s.keys["app/.lock"]
	if kv == nil || n == 1 && kv.Session == "" || n > 1 && strings.Count(string(kv.Value), "true") != n {
		return fmt.Errorf("not taken: %+v", kv)
	}
	return nil
}

// TestLock_Lost: the command ends when the session is gone.
func TestLock_Lost(t *testing.T) {
	s := newFakeStore(t)
	done := make(chan result, 1)
	go func() { done <- s.run(t, "", "lock", "-shell=false", "app", "sleep", "60") }()
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error { return s.taken(1) })
	s.endSession("session-1")
	select {
	case r := <-done:
		if r.status != 1 || !strings.Contains(r.stderr, "Lock lost, the command was ended: lock lost") {
			t.Errorf("got %+v", r)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("the command still runs 20 s after the lock was lost")
	}
}

// The job is a child of the wrapping shell. It holds the pipe open for as long as any part of it runs.
func TestLock_LostEndsTheWholeJob(t *testing.T) {
	t.Parallel()
	for name, job := range map[string]string{
		"obeys":           `trap "echo stopped; exit" TERM; sleep 60 & echo started; wait`,
		"ignores SIGTERM": `trap "" TERM; echo started; sleep 1; echo stopped; sleep 60`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, fifo := newFakeStore(t), filepath.Join(t.TempDir(), "fifo")
			testutil.NoError(t, syscall.Mkfifo(fifo, 0o600))
			done := make(chan result, 1)
			go func() { done <- s.run(t, "", "lock", "app", "sh -c '"+job+"' >"+fifo+"; true") }()
			pipe, err := os.Open(fifo)
			testutil.NoError(t, err)
			defer func() { testutil.NoError(t, pipe.Close()) }()
			output := bufio.NewReader(pipe)
			_, err = output.ReadString('\n')
			testutil.NoError(t, err)

			s.endSession("session-1")
			(<-done).mustSay(t, 1, "the command was ended")
			testutil.NoError(t, pipe.SetReadDeadline(time.Now().Add(20*time.Second)))
			rest, err := io.ReadAll(output)
			testutil.NoError(t, err)
			testutil.Equal(t, string(rest), "stopped\n")
		})
	}
}

func TestLock_RefusesForeignKeys(t *testing.T) {
	s := newFakeStore(t)
	testutil.Equal(t, s.run(t, "", "kv", "put", "app/.lock", "mine").status, 0)
	r := s.run(t, "", "lock", "app", "echo", "in")
	if r.status != 1 || !strings.Contains(r.stderr, "the key exists and is not a lock") {
		t.Errorf("got %+v", r)
	}
}

// TestExec: the command and the agent's side together.
func TestExec(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	cl := clientFor("BERTH_HTTP_ADDR=" + s.URL)
	testutil.Start(t, func(ctx context.Context) error { return daemon.RemoteExec(ctx, cl, "n1", testutil.Logger(t)) })
	var r result
	testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
		r = s.run(t, "", "exec", "-wait", "500ms", "-wait-repl", "0s", "echo hello; exit 4")
		if !strings.Contains(r.stdout, "1 / 1 node(s)") {
			return fmt.Errorf("the agent did not take part: %+v", r)
		}
		return nil
	})
	testutil.Equal(t, r.status, 2)
	testutil.Equal(t, r.stdout, "    n1: hello\n==> n1: finished with exit code 4\n1 / 1 node(s) completed / acknowledged\n")
	testutil.Equal(t, s.names(), []string{})
}

// TestWatch_RunsOnChangeOnly: the handler runs at start and at each change of the content.
func TestWatch_RunsOnChangeOnly(t *testing.T) {
	s := newFakeStore(t)
	put := func(key, value string) { testutil.Equal(t, s.run(t, "", "kv", "put", key, value).status, 0) }
	put("a", "1")
	ctx, cancel := context.WithCancel(context.Background())
	cl := clientFor("BERTH_HTTP_ADDR=" + s.URL)
	w, err := options.ParseWatch(map[string]any{"type": "key", "key": "a", "args": []any{"x"}})
	testutil.NoError(t, err)
	values, done := make(chan string, 10), make(chan struct{})
	go func() {
		defer close(done)
		cl.Watch(w.Type, w.Params).Follow(ctx, func(_ uint64, result json.RawMessage) {
			kv, err := client.Decode[berth.KVEntry](result)
			values <- fmt.Sprintf("%s %v", kv.Value, err)
		}, func(err error) { values <- err.Error() })
	}()
	testutil.Equal(t, <-values, "1 <nil>")
	put("other", "wakes the query, changes nothing")
	put("a", "2")
	testutil.Equal(t, <-values, "2 <nil>")
	cancel()
	<-done
}
