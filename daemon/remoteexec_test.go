package daemon

import (
	"errors"
	"os"
	"os/exec"
	"sync"
	"testing"
)

func TestWriteScript_RunsWhileOtherProgramsStart(t *testing.T) {
	t.Parallel()
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 40 {
				name, err := writeScript([]byte("#!/bin/sh\n"))
				if err == nil {
					err = errors.Join(exec.Command(name).Run(), os.Remove(name))
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}
