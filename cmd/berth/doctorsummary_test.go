package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func TestDoctor_SumsUpAbsentHostsOnATerminal(t *testing.T) {
	var list []problems.Problem
	for i := range 201 {
		node := fmt.Sprint("spot-", i)
		list = append(list, problems.KindHostSilent.New(problems.Problem{Datacenter: "dc1", Node: node, Why: "no answer"}, node))
	}
	list[7].Down, list[8].Down = []string{"web"}, []string{"db", "web"}
	list[200].Why += ". It is a server"
	body, err := json.Marshal(list)
	testutil.NoError(t, err)
	a := newFakeAgent(t, map[string]string{"GET /v1/health/problems": string(body), "GET /v1/catalog/datacenters": `["dc1"]`})
	agent := "BERTH_HTTP_ADDR=" + a.URL

	screen := onTerminal(t, "doctor", agent, noColour)
	mustShow(t, screen, "200 hosts do not answer: spot-0,", "down db, web remedy", "`berth remove -silent-for 0s`", "`berth remove spot-200`")
	testutil.Equal(t, strings.Count(screen, "CRITICAL"), 2)
	testutil.Equal(t, strings.Count(onTerminal(t, "doctor -verbose", agent, noColour), "CRITICAL"), 201)
	testutil.Equal(t, strings.Count(a.ask(t, "doctor").stdout, "CRITICAL"), 201)
	testutil.Equal(t, strings.Count(onTerminal(t, "doctor -format json", agent), "host-silent"), 201)
}

func TestDoctor_AdviceAboutARouteDoesNotFailIt(t *testing.T) {
	for kind, status := range map[problems.Kind]int{problems.KindRouteLost: 0, problems.KindRouteCertificate: 0, problems.KindRouteBroken: 2} {
		body, err := json.Marshal([]problems.Problem{kind.New(problems.Problem{Node: "a", Service: "wiki.lan"})})
		testutil.NoError(t, err)
		got := newFakeAgent(t, map[string]string{"GET /v1/health/problems": string(body), "GET /v1/catalog/datacenters": `["dc1"]`}).ask(t, "doctor")
		got.mustSay(t, status, "wiki.lan")
		testutil.Equal(t, strings.Contains(got.stdout, "No problems"), false)
	}
}
