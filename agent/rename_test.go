package agent

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// named is the instance of a container under its default ID, with a TTL check if ttl is not nil.
func named(container, name string, ttl *berth.CheckDefinition) berth.ServiceDefinition {
	def := owned("n1:"+name+":80", "e/"+container+"/monday")
	def.Meta[berth.MetaContainer] = container
	if ttl != nil {
		def.Checks = []*berth.CheckDefinition{ttl}
	}
	return def
}

func dockerHas(t *testing.T, a *Agent, defs ...berth.ServiceDefinition) {
	t.Helper()
	testutil.NoError(t, a.Replace(berth.SourceDocker, defs))
	advance(time.Second)
}

func hourTTL() *berth.CheckDefinition {
	c := new(berth.CheckDefinition)
	c.TTL, c.DeregisterCriticalServiceAfter = berth.Duration(time.Hour), berth.Duration(time.Minute)
	return c
}

func TestRename_DrainFollowsTheContainer(t *testing.T) {
	type set = []berth.ServiceDefinition
	renamed, successor := named("c1", "old", nil), named("c2", "web", nil)
	for name, steps := range map[string][]set{
		"while it runs":                  {{renamed}, {renamed, successor}},
		"together with a successor":      {{renamed, successor}},
		"while it is stopped":            {{}, {renamed}, {renamed, successor}},
		"started after its successor":    {{}, {successor}, {renamed, successor}},
		"swapped with another container": {{named("c1", "web", nil), named("c2", "old", nil)}, {renamed, successor}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake()
				cfg := testConfig(f)
				cfg.DataDir = t.TempDir()
				a := newAgent(t, cfg)
				stop := start(t, a)
				dockerHas(t, a, named("c1", "web", nil))
				testutil.NoError(t, a.ServiceMaintenance(t.Context(), "n1:web:80", &berth.Maintenance{For: time.Hour}))
				for _, defs := range steps {
					dockerHas(t, a, defs...)
				}
				const want = "n1:old:80 n1:web:80 _service_maintenance:n1:old:80=critical"
				testutil.Equal(t, f.ids(), want)
				stop()
				a = newAgent(t, cfg)
				defer start(t, a)()
				dockerHas(t, a, renamed, successor)
				testutil.Equal(t, f.ids(), want)
				advance(time.Hour)
				testutil.Equal(t, f.ids(), "n1:old:80 n1:web:80")
			})
		})
	}
}

func TestRename_DrainStaysWithItsPort(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		ports := func(name string) []berth.ServiceDefinition {
			tls := named("c1", name, nil)
			tls.ID = "n1:" + name + ":443"
			return []berth.ServiceDefinition{named("c1", name, nil), tls}
		}
		dockerHas(t, a, ports("web")...)
		testutil.NoError(t, a.ServiceMaintenance(t.Context(), "n1:web:443", &berth.Maintenance{}))
		dockerHas(t, a, ports("old")...)
		testutil.Equal(t, f.ids(), "n1:old:443 n1:old:80 _service_maintenance:n1:old:443=critical")
	})
}

func TestDrain_OfAStoppedContainerOutlivesTheAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		cfg := testConfig(f)
		cfg.DataDir = t.TempDir()
		a := newAgent(t, cfg)
		stop := start(t, a)
		dockerHas(t, a, named("c1", "web", nil))
		testutil.NoError(t, a.ServiceMaintenance(t.Context(), "n1:web:80", &berth.Maintenance{}))
		dockerHas(t, a)
		stop()
		a = newAgent(t, cfg)
		defer start(t, a)()
		dockerHas(t, a)
		advance(time.Hour)
		dockerHas(t, a, named("c1", "web", nil))
		testutil.Equal(t, f.ids(), "n1:web:80 _service_maintenance:n1:web:80=critical")
	})
}

func TestRename_DrainsOfReplacedContainersAreBounded(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		for i := range maxParked + 1 {
			dockerHas(t, a, named(fmt.Sprint("c", i), "web", nil))
			testutil.NoError(t, a.ServiceMaintenance(t.Context(), "n1:web:80", &berth.Maintenance{}))
		}
		dockerHas(t, a)
		dockerHas(t, a, named("c0", "first", nil), named("c1", "second", nil))
		testutil.Equal(t, f.ids(), "n1:first:80 n1:second:80 _service_maintenance:n1:second:80=critical")
	})
}

func TestRename_DeregistrationsFollowTheRun(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		dockerHas(t, a, named("c1", "web", nil), named("c2", "db", hourTTL()))
		testutil.NoError(t, a.DeregisterService(t.Context(), "n1:web:80"))
		testutil.NoError(t, a.DeregisterCheck(t.Context(), "service:n1:db:80"))
		dockerHas(t, a, named("c1", "web2", nil), named("c2", "db2", hourTTL()),
			named("c3", "web", nil), named("c4", "db", hourTTL()))
		testutil.Equal(t, f.ids(), "n1:db2:80 n1:db:80 n1:web:80 service:n1:db:80=critical")

		restarted := named("c1", "web3", nil)
		restarted.Meta[berth.MetaOwner] = "e/c1/tuesday"
		dockerHas(t, a, restarted)
		testutil.Equal(t, f.ids(), "n1:web3:80")
	})
}

func TestRename_ChecksKeepTheirStatus(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		dockerHas(t, a, named("c1", "web", hourTTL()))
		gate := &berth.CheckDefinition{ID: "gate", Name: "gate", ServiceID: "n1:web:80"}
		gate.TTL = berth.Duration(2 * time.Hour)
		testutil.NoError(t, a.RegisterCheck(t.Context(), gate))
		testutil.NoError(t, a.UpdateTTL("gate", berth.StatusWarning, ""))
		testutil.NoError(t, a.UpdateTTL("service:n1:web:80", berth.StatusPassing, ""))
		advance(59 * time.Minute)
		dockerHas(t, a, named("c1", "old", hourTTL()), named("c2", "web", hourTTL()))
		testutil.Equal(t, f.ids(),
			"n1:old:80 n1:web:80 gate=warning service:n1:old:80=passing service:n1:web:80=critical")
		testutil.Equal(t, f.check("gate").ServiceID, "n1:old:80")
		advance(time.Minute) // a rename does not extend the TTL
		testutil.Equal(t, f.check("service:n1:old:80").Status, berth.StatusCritical)
	})
}

func TestRename_OverdueInstanceStaysOut(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		dockerHas(t, a, named("c1", "web", hourTTL()))
		advance(2 * time.Minute)
		dockerHas(t, a, named("c1", "old", hourTTL()), named("c2", "web", hourTTL()))
		testutil.Equal(t, f.ids(), "n1:web:80 service:n1:web:80=critical")
		testutil.NoError(t, a.UpdateTTL("service:n1:old:80", berth.StatusPassing, ""))
		testutil.Equal(t, f.ids(), "n1:old:80 n1:web:80 service:n1:old:80=passing service:n1:web:80=critical")
	})
}
