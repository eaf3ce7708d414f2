package remoteexec

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"berth"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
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

// responses runs a job at an agent that lists one event at the start, and then a second one. It returns the writes in order.
func responses(t *testing.T, job Job) (writes []string) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	events := []berth.UserEvent{
		{ID: "1", Name: EventName, Payload: []byte(`{"Prefix": "jobs", "Session": "old"}`)},
		{ID: "2", Name: EventName, Payload: []byte(`{"Prefix": "jobs", "Session": "new"}`)},
	}
	value, err := json.Marshal(job)
	testutil.NoError(t, err)
	api, listed := http.NewServeMux(), 0
	api.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("unexpected request for %s", r.URL) })
	api.HandleFunc("GET /v1/event/list", func(w http.ResponseWriter, _ *http.Request) {
		if listed++; listed > len(events) {
			<-ctx.Done()
			return
		}
		w.Header().Set("X-Consul-Index", strconv.Itoa(listed))
		_ = json.NewEncoder(w).Encode(events[:listed])
	})
	api.HandleFunc("GET /v1/kv/jobs/new/job", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode([]berth.KVEntry{{Value: value}})
	})
	api.HandleFunc("PUT /v1/kv/jobs/new/n1/{key...}", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		writes = append(writes, r.PathValue("key")+"="+string(body))
		held := r.URL.Query().Get("acquire") == "new"
		_ = json.NewEncoder(w).Encode(held)
		if !held || r.PathValue("key") == "exit" {
			cancel()
		}
	})
	testutil.NoError(t, Run(ctx, client.InProcess(api), "n1", testutil.Logger(t)))
	return writes
}

func TestRun_ReportsOutputAndStatusOfNewJobs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		job  Job
		want []string
	}{
		{Job{Command: "echo a; echo b >&2; exit 3"}, []string{"ack=", "out/00000=a\nb\n", "exit=3"}},
		{Job{Args: []string{"printf", "%4097s", "$"}}, []string{"ack=", "out/00000=" + strings.Repeat(" ", 4096), "out/00001=$", "exit=0"}},
		{Job{Script: []byte("#!/bin/sh\nexit 4\n")}, []string{"ack=", "exit=4"}},
		{Job{Args: []string{"/nonexistent"}}, []string{"ack=", "out/00000=fork/exec /nonexistent: no such file or directory\n", "exit=255"}},
	} {
		testutil.Equal(t, responses(t, c.job), c.want)
	}
}

func TestRunner_RemembersOnlyTheLastEvents(t *testing.T) {
	var r runner
	for i := range 3 * maxSeen {
		testutil.Equal(t, r.isNew(strconv.Itoa(i)), true)
		testutil.Equal(t, r.isNew(strconv.Itoa(max(0, i-256))), false)
	}
	testutil.Equal(t, len(r.seen), maxSeen)
}
