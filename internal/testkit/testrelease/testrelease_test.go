package testrelease

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func TestCreateOnce_SharesOneCompleteResult(t *testing.T) {
	path := filepath.Join(t.TempDir(), "result")
	err := createOnce(path, func(tmp string) error {
		return errors.Join(os.Mkdir(tmp, 0o700), errors.New("interrupted"))
	})
	if err == nil {
		t.Fatal("the failure was not returned")
	}
	var calls atomic.Int32
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			err := createOnce(path, func(tmp string) error {
				calls.Add(1)
				return os.WriteFile(tmp, []byte("whole"), 0o600)
			})
			if got, _ := os.ReadFile(path); err != nil || string(got) != "whole" {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
	wg.Wait()
	if calls.Load() != 1 {
		t.Errorf("created %d times", calls.Load())
	}
}

// outcome records how a test was ended.
type outcome struct {
	testing.TB
	ended string
}

func (o *outcome) Skipf(string, ...any)  { o.ended = "skip"; runtime.Goexit() }
func (o *outcome) Fatalf(string, ...any) { o.ended = "fail"; runtime.Goexit() }

func TestBinary_WithoutTheCommit(t *testing.T) {
	for ci, want := range map[string]string{"": "skip", "true": "fail"} {
		t.Setenv("CI", ci)
		o := &outcome{TB: t}
		var wg sync.WaitGroup
		wg.Go(func() { Binary(o, "no-such-commit") })
		wg.Wait()
		if o.ended != want {
			t.Errorf("CI=%s: got %q, want %q", ci, o.ended, want)
		}
	}
}
