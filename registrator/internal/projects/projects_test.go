package projects

import (
	"encoding/json"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// member is the first replica of a service, in its project's default network.
func member(project, service string, running bool) *engine.Container {
	name := project + "-" + service + "-1"
	c := &engine.Container{State: engine.State{Running: running}, Aliases: []string{name}}
	c.ID, c.Name, c.Networks = name, name, []labels.Network{{Name: project + "_default"}}
	c.Labels = map[string]string{"com.docker.compose.project": project, "com.docker.compose.service": service}
	return c
}

type meaning struct {
	Project  string
	ByDocker bool
}

func of(p *Index, name string, from Client) (m meaning) {
	m.Project, m.ByDocker = p.Of(name, from)
	return m
}

func TestOf_ANameStaysTheProjectsWhileItsContainerIsAway(t *testing.T) {
	var p Index
	for _, c := range []*engine.Container{member("shop", "app", true), member("shop", "db", true), member("wiki", "app", true)} {
		testutil.Equal(t, p.Learn(c), true)
	}
	shop, wiki := Client{Known: true, Container: "shop-app-1"}, Client{Known: true, Container: "wiki-app-1"}
	testutil.Equal(t, of(&p, "db", shop), meaning{"shop", true})
	testutil.Equal(t, of(&p, "db", wiki), meaning{})

	testutil.Equal(t, p.Learn(member("shop", "db", false)), false) // whether it runs is not saved
	testutil.Equal(t, of(&p, "db", shop), meaning{"shop", false})

	testutil.Equal(t, []bool{p.Forget("shop-db-1"), p.Forget("shop-db-1")}, []bool{true, false})
	testutil.Equal(t, of(&p, "db", shop), meaning{"shop", false})
	testutil.Equal(t, of(&p, "shop-db-1", shop), meaning{})
	testutil.Equal(t, p.With("app"), []string{"shop", "wiki"})

	p.Forget("shop-app-1")
	testutil.Equal(t, p.With("db"), []string(nil))
	testutil.Equal(t, len(p.List()), 1)
}

func TestOf_AnUnknownAddressMayBeAContainerThatStarts(t *testing.T) {
	var before, p Index
	app := member("shop", "app", true)
	app.Labels["com.docker.compose.depends_on"] = "DB:service_started:false"
	before.Learn(app)
	text, err := json.Marshal(before.All())
	testutil.NoError(t, err)
	var saved map[string]*Member
	testutil.NoError(t, json.Unmarshal(text, &saved))
	p.Restore(saved)

	stranger := Client{Networks: []string{"shop_default"}}
	testutil.Equal(t, of(&p, "db", stranger), meaning{"shop", false})
	testutil.Equal(t, of(&p, "db", Client{Networks: []string{"bridge"}}), meaning{})
	p.Learn(app)
	testutil.Equal(t, of(&p, "db", stranger), meaning{})
}

func TestLearn_IgnoresOtherContainers(t *testing.T) {
	var p Index
	testutil.Equal(t, p.Learn(member("shop", "", true)), false)
	testutil.Equal(t, len(p.List()), 0)
}
