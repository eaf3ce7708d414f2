package main

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func TestServiceID_PeopleReadTheContainersName(t *testing.T) {
	a := startWaitHost(t, "")
	id := a.engine.Run(enginetest.Container{Name: "My_Wiki", Exposed: []string{"5014/tcp"}, Labels: map[string]string{
		"SERVICE_5014_NAME": "docs", "SERVICE_5014_ID": "fixed", "SERVICE_HOSTS": "docs.lan", "SERVICE_IP": "127.0.0.1",
	}})
	a.wait("docs").mustSay(t, 0, "healthy")
	environ := append(a.environ(), noColour)
	mustShow(t, onTerminal(t, "instances My_Wiki", environ...), "n1/My_Wiki ")
	mustShow(t, onTerminal(t, "explain docs.lan", environ...), "docs (My_Wiki on n1)", "My_Wiki n1 passing")
	mustShow(t, onTerminal(t, "explain fixed", environ...), "My_Wiki n1 passing")
	a.run("instances").mustSay(t, 0, "docs n1/fixed ")
	a.run("drain", "-yes", "My_Wiki").mustSay(t, 0, "Drained fixed on n1")
	mustShow(t, onTerminal(t, "drain -end fixed", environ...), "Put back My_Wiki on n1")
	mustShow(t, onTerminal(t, "wait docs", environ...), "My_Wiki on n1")

	a.engine.Stop(id)
	a.engine.Remove(id)
	a.awaitOutput("deregistered", "history", "My_Wiki")
	mustShow(t, onTerminal(t, "history docs", environ...), "n1/My_Wiki deregistered")
	a.run("history", "docs").mustSay(t, 0, "n1/"+id[:12]+" deregistered")
}

func TestExplain_SuggestsLabels(t *testing.T) {
	a := startWaitHost(t, "", "-docker-explicit")
	a.want("services", "register", "-name", "cache", "-port", "80")
	for _, name := range []string{"blog-app-1", "wiki-app-1", "blog-mail-1", "blog-mail-2", "blog-cache-1"} {
		parts := strings.Split(name, "-")
		a.engine.Run(enginetest.Container{Name: name, Exposed: []string{"80/tcp"}, Labels: map[string]string{
			"com.docker.compose.project": parts[0], "com.docker.compose.service": parts[1],
		}})
		a.awaitOutput("explicit-no-name", "explain", name)
	}
	a.engine.Run(enginetest.Container{Name: "cache", Exposed: []string{"80/tcp"}})
	a.awaitOutput("explicit-no-name", "explain", "-node", "n1", "cache")
	environ := append(a.environ(), noColour)
	mustShow(t, onTerminal(t, "explain", environ...),
		"blog-app-1 on n1: SERVICE_NAME=blog-app ", "wiki-app-1 on n1: SERVICE_NAME=wiki-app",
		"blog-mail-1 on n1, blog-mail-2 on n1: SERVICE_NAME=mail ", "blog-cache-1 on n1: SERVICE_NAME=blog-cache ",
		"SERVICE_NAME=cache (The service cache exists")
	one := onTerminal(t, "explain blog-mail-1", environ...)
	mustShow(t, one, "Add the label: SERVICE_NAME=mail")
	testutil.Equal(t, strings.Count(one, "no SERVICE_NAME"), 1)
	a.run("explain", "blog-mail-1").mustSay(t, 0, "Try: SERVICE_NAME=mail Port: 80/tcp")
}

func TestExplain_OneContainerGetsTheLabelOfTheList(t *testing.T) {
	const report = `[{"Container":"abc","Name":"blog-app-1","Reason":"explicit-no-name","Naming":`
	const own = report + `{"Labels":["SERVICE_NAME=app"],"Qualified":{}}}]`
	a := newFakeAgent(t, map[string]string{
		"GET /v1/agent/explain":   own,
		"GET /v1/catalog/explain": `[{"Node":"n1","Containers":` + report + `{"Labels":["SERVICE_NAME=blog-app"]}}]}]`,
	})
	mustShow(t, onTerminal(t, "explain -node n1 blog-app-1", "BERTH_HTTP_ADDR="+a.URL, noColour), "SERVICE_NAME=blog-app")
}
