package registrator_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// composed is a container of a Compose project. places are network=address.
func composed(project, service string, places ...string) enginetest.Container {
	c := enginetest.Container{
		Name: project + "-" + service + "-1", NetworkMode: project + "_default", Networks: map[string]enginetest.Network{},
		Labels: map[string]string{"com.docker.compose.project": project, "com.docker.compose.service": service},
	}
	for _, place := range places {
		network, ip, _ := strings.Cut(place, "=")
		c.Networks[network] = enginetest.Network{ID: network, IP: ip}
	}
	return c
}

// projectNames returns those of names that are its project's for a client.
func (h *harness) projectNames(client, names string) string {
	var own []string
	for _, name := range strings.Fields(names) {
		if project, _ := h.reg.ProjectOf(netip.MustParseAddr(client), name); project != "" {
			own = append(own, name)
		}
	}
	return strings.Join(own, " ")
}

func TestProjectNames_WhateverStateTheContainerIsIn(t *testing.T) {
	const app, names = "172.18.0.2", "db blog-db-1 cache pay"
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		expect := func(when, want string) {
			t.Helper()
			h.pass(time.Second)
			testutil.Equal(t, when+": "+h.projectNames(app, names), when+": "+want)
		}
		client := composed("blog", "app", "blog_default="+app)
		client.Labels["com.docker.compose.depends_on"] = "Cache:service_started:false"
		first := h.eng.Run(client)
		h.eng.Run(composed("shop", "pay", "shop_default=172.19.0.2"))
		expect("never created", "cache")
		db := h.eng.Create(composed("blog", "DB", "blog_back=172.20.0.2"))
		expect("created", "db blog-db-1 cache")
		h.eng.Start(db)
		h.eng.Stop(db)
		expect("stopped", "db blog-db-1 cache")
		h.eng.Remove(db)
		expect("removed", "db cache")
		testutil.Equal(t, h.projectNames("172.19.0.2", names), "pay")
		h.eng.Run(composed("blog", "migrate", "blog_default=172.18.0.7"))
		h.pass(time.Second)
		testutil.Equal(t, h.projectNames("172.18.0.7", names), "db cache") // although it has never met db
		h.eng.Stop(first)
		h.eng.Remove(first)
		h.eng.Run(composed("blog", "app", "blog_default="+app))
		expect("no longer in the project", "")
	})
}

func TestProjectNames_StoppedBeforeTheAgentStarted(t *testing.T) {
	bubble(t, func(e *enginetest.Engine) {
		e.Stop(e.Run(composed("blog", "db", "blog_default=172.18.0.3")))
		e.Run(composed("blog", "app", "blog_default=172.18.0.2"))
		e.Run(composed("blog", "legacy", "bridge=172.17.0.2"))
	}, nil, func(t *testing.T, h *harness) {
		h.pass(time.Minute)
		testutil.Equal(t, h.projectNames("172.18.0.2", "db pay"), "db")
		testutil.Equal(t, h.projectNames("172.17.0.2", "db pay"), "") // Docker has no names on the default bridge
	})
}

// At boot, containers send queries before the engine answers, so their addresses are not known.
func TestProjectNames_AreKnownBeforeTheEngineAnswers(t *testing.T) {
	dir := t.TempDir()
	fixture, err := os.ReadFile("testdata/docker-topology-v1.json")
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "docker.json"), fixture, 0o600))
	bubble(t, (*enginetest.Engine).Down, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		testutil.Equal(t, h.projectNames("172.18.0.9", "app db cache pay"), "app db cache")
		testutil.Equal(t, h.projectNames("172.17.0.2", "app db cache pay"), "")
		testutil.Equal(t, h.projectNames("172.18.0.1", "app db cache pay"), "")
		testutil.Equal(t, fmt.Sprint(h.reg.Bridges().List), "[{aaaaaaaaaaaa blog_default 172.18.0.0/16 172.18.0.0/16 172.18.0.1}]")

		h.eng.Up() // and has none of these containers
		h.pass(time.Minute)
		testutil.Equal(t, h.projectNames("172.18.0.9", "app db cache pay"), "")
	})
}

func TestProjects_ListOnlyContainersThatAskDocker(t *testing.T) {
	bubble(t, func(e *enginetest.Engine) {
		e.Stop(e.Run(composed("blog", "db", "blog_default=172.18.0.3")))
		e.Run(composed("blog", "app", "blog_default=172.18.0.2"))
		e.Run(composed("blog", "legacy", "bridge=172.17.0.2"))
		e.Run(composed("blog", "probe", "host="))
	}, nil, func(t *testing.T, h *harness) {
		h.pass(time.Minute)
		blog := h.reg.Projects()[0]
		testutil.Equal(t, strings.Join(blog.Names, " "), "app blog-app-1 blog-db-1 blog-legacy-1 blog-probe-1 db legacy probe")
		testutil.Equal(t, len(blog.Running), 1)
		testutil.Equal(t, blog.Running[0].Name, "blog-app-1")
	})
}

func TestProjectNames_StayWhenAContainerLosesThem(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		h.eng.Run(composed("blog", "app", "blog_default=172.18.0.2"))
		db := h.eng.Run(composed("blog", "db", "blog_default=172.18.0.3"))
		h.pass(time.Second)
		h.eng.Rename(db, "old")
		h.pass(time.Second)
		testutil.Equal(t, h.projectNames("172.18.0.2", "blog-db-1 old"), "blog-db-1 old")
		h.eng.Rename(db, "0123456789ab_old") // as Compose does while it recreates a container
		h.pass(time.Second)
		h.eng.Stop(db)
		h.eng.Remove(db)
		h.pass(time.Second)
		testutil.Equal(t, h.projectNames("172.18.0.2", "0123456789ab_old old"), "old")
	})
}

func TestProjectOf_DockerAnswersOnlyRunningNeighbours(t *testing.T) {
	bubble(t, func(e *enginetest.Engine) {
		e.Run(composed("blog", "app", "blog_default=172.18.0.2"))
		e.Run(composed("blog", "near", "blog_default=172.18.0.3"))
		e.Stop(e.Run(composed("blog", "stopped", "blog_default=172.18.0.4")))
		e.Run(composed("blog", "far", "blog_back=172.19.0.2"))
	}, nil, func(t *testing.T, h *harness) {
		h.pass(time.Minute)
		for name, want := range map[string]bool{"near": true, "stopped": false, "far": false} {
			project, byDocker := h.reg.ProjectOf(netip.MustParseAddr("172.18.0.2"), name)
			testutil.Equal(t, []any{name, project, byDocker}, []any{name, "blog", want})
		}
	})
}

// The inspect after a stop may deliver its result later than the one after the removal, and bring the container back.
// So the loop's own finding that it is gone must count too. Here that is the only one.
func TestProjectNames_EndWhenTheLoopFindsTheContainerGone(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		db := h.eng.Run(composed("blog", "db", "blog_default=172.18.0.3"))
		h.pass(time.Second)
		testutil.Equal(t, h.reg.ProjectsWith("db"), []string{"blog"})
		release := h.eng.HangInspect(db)
		h.eng.Stop(db)
		h.eng.Vanish(db)
		release()
		h.pass(time.Minute)
		testutil.Equal(t, len(h.reg.ProjectsWith("db")), 0)
	})
}

func TestProjectNames_OfRemovedContainersAreBounded(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		app := composed("blog", "app", "blog_default=172.18.0.2")
		app.Labels["com.docker.compose.depends_on"] = "queue:service_started:false"
		h.eng.Run(app)
		for i := range 300 {
			id := h.eng.Run(composed("blog", fmt.Sprint("job", i), "blog_default=172.18.0.3"))
			h.pass(time.Second)
			h.eng.Remove(id)
		}
		h.pass(10 * time.Minute)
		testutil.Equal(t, h.projectNames("172.18.0.2", "queue job0 job150 job299"), "queue job0 job299")
	})
}
