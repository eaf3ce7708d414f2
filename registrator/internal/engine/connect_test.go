package engine

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
	"berth/registrator/labels"
)

func noVariables(string) string { return "" }

// connect is for a synctest bubble.
func connect(t *testing.T, fake *enginetest.Engine) (*Client, Info) {
	t.Cleanup(fake.Pipe())
	connector := Connector{Options: Options{Host: "/docker.sock", Getenv: noVariables, Dial: fake.Dial}, Clock: NewClock()}
	c, info, err := connector.Connect(t.Context())
	testutil.NoError(t, err)
	t.Cleanup(c.Close)
	return c, info
}

func TestConnect_SaysWhoTheEngineIs(t *testing.T) {
	for name, c := range map[string]struct {
		setUp  func(*enginetest.Engine)
		id     string
		major  int
		podman bool
	}{
		"Docker":       {func(e *enginetest.Engine) { e.SetVersion("28.2.2") }, "E", 28, false},
		"Podman":       {(*enginetest.Engine).SetPodman, "E", 0, true},
		"socket proxy": {(*enginetest.Engine).DenyInfo, "", 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake := enginetest.New()
				fake.SetID("E")
				c.setUp(fake)
				_, info := connect(t, fake)
				testutil.Equal(t, []any{info.ID, info.DockerMajor(), info.Podman, info.API}, []any{c.id, c.major, c.podman, "1.41"})
			})
		})
	}
}

func TestConnect_NamesTheCauseAndTheRemedy(t *testing.T) {
	connector := Connector{Options: Options{Host: filepath.Join(t.TempDir(), "d"), Getenv: noVariables}, Clock: NewClock()}
	_, _, err := connector.Connect(t.Context())
	if !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrNoSocket) || !strings.HasPrefix(Remedy(err), "start dockerd, or name") {
		t.Errorf("got %v", err)
	}
}

func TestInspect_GivesAPlainContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.New()
		id := fake.Run(enginetest.Container{Name: "web", Env: []string{"SERVICE_NAME=shop", "PASSWORD=x"}, StopSignal: "SIGQUIT",
			Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "1000"}}}})
		client, _ := connect(t, fake)
		c, err := client.Inspect(t.Context(), id)
		testutil.NoError(t, err)
		testutil.Equal(t, []any{c.Name, c.Env, c.State.Up(), c.Inspect}, []any{"web", []string{"SERVICE_NAME=shop"}, true, nil})
		testutil.Equal(t, c.Ports[labels.Port{Number: 80, Proto: "tcp"}][0].Port.Number, 1000)
		testutil.Equal(t, []time.Duration{c.HoldAfter(3), c.HoldAfter(15), c.HoldAfter(1)}, []time.Duration{stopHold, otherStopHold, 0})

		defer fake.HangInspect(id)()
		began := time.Now()
		_, err = client.Inspect(t.Context(), id)
		testutil.Equal(t, errors.Is(err, context.DeadlineExceeded), true)
		testutil.Equal(t, time.Since(began), inspectTimeout)
	})
}

func TestLists_ShowChangesAndFailedRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.New()
		web, db := fake.Run(enginetest.Container{Name: "web"}), fake.Run(enginetest.Container{Name: "db", Restart: "always"})
		fake.Die(db, 3, false)
		client, _ := connect(t, fake)
		key := func() string {
			list, err := client.List(t.Context())
			testutil.NoError(t, err)
			testutil.Equal(t, []any{len(list), list[0].ID}, []any{1, web})
			return list[0].Key
		}
		before := key()
		time.Sleep(time.Hour)
		testutil.Equal(t, key(), before)
		fake.Rename(web, "other")
		testutil.Equal(t, key() == before, false)

		all, err := client.ListAll(t.Context())
		testutil.NoError(t, err)
		slices.SortFunc(all, func(a, b Summary) int { return a.ExitCode - b.ExitCode })
		testutil.Equal(t, all, []Summary{{ID: web, Running: true}, {ID: db, Exited: true, ExitCode: 3}})

		var found []string
		for range 2 {
			testutil.NoError(t, client.EachFailedRestart(t.Context(), func(id string) { found = append(found, id) }))
			fake.FailStart(db, "port is already allocated")
		}
		testutil.Equal(t, found, []string{db})
	})
}

func TestEvents_HaveTheAgentsTimeWhateverTheEnginesClockSays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := enginetest.New()
		id := fake.Run(enginetest.Container{Name: "web"})
		client, _ := connect(t, fake)
		time.Sleep(time.Minute)
		events := make(chan Event, 16)
		go func() { _ = client.Events(t.Context(), fake.Now(), func() {}, func(ev Event) { events <- ev }) }() // ends with the test
		synctest.Wait()
		fake.SetClock(time.Hour)
		fake.Kill(id, 15)
		fake.Die(id, 3, false)
		kill, die := (<-events).Brief(), (<-events).Brief()
		code, _ := die.ExitCode(&Container{})
		testutil.Equal(t, []any{kill.Action, kill.Signal(), die.Action, code}, []any{"kill", 15, "die", 3})
		if age := time.Since(die.At); age.Abs() > clockSlack {
			t.Errorf("the event is taken for %v old", age)
		}
	})
}
