package agent

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// spellings is an agent that can be restarted, and its catalog.
type spellings struct {
	*testing.T
	*Agent
	f    *fakeCatalog
	dir  string
	stop func()
}

func withSpellings(t *testing.T, test func(s *spellings)) {
	synctest.Test(t, func(t *testing.T) {
		s := &spellings{T: t, f: newFake(), dir: t.TempDir(), stop: func() {}}
		s.restart()
		test(s)
		s.stop()
	})
}

func (s *spellings) restart() {
	s.stop()
	cfg := testConfig(s.f)
	cfg.DataDir = s.dir
	s.Agent = newAgent(s.T, cfg)
	s.stop = start(s.T, s.Agent)
}

func hourlyTTL() *berth.CheckDefinition {
	return &berth.CheckDefinition{CheckTarget: berth.CheckTarget{TTL: berth.Duration(time.Hour)}}
}

func (s *spellings) register(id string, checks ...*berth.CheckDefinition) {
	s.Helper()
	def := berth.ServiceDefinition{ID: id, Name: "web", Checks: checks}
	testutil.NoError(s, s.RegisterService(s.Context(), &def, false))
}

func (s *spellings) replace(source string, defs ...berth.ServiceDefinition) {
	s.Helper()
	testutil.NoError(s, s.Replace(source, defs))
}

// has compares the catalog's IDs, and requires that anti-entropy finds nothing to repair.
func (s *spellings) has(ids string) {
	s.Helper()
	advance(time.Second)
	testutil.Equal(s, s.f.ids(), ids)
	testutil.NoError(s, s.f.differs(s.Agent))
	writes := s.f.writes()
	s.Sync(true)
	advance(time.Second)
	testutil.Equal(s, s.f.writes(), writes)
}

func TestSpelling_TheAPIReplacesItsOwn(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		s.register("api", hourlyTTL())
		testutil.NoError(s, s.UpdateTTL("service:api", berth.StatusWarning, ""))
		s.register("API", hourlyTTL())
		s.has("API service:API=warning")
		s.restart()
		s.has("API service:API=warning")
		testutil.NoError(s, s.UpdateTTL("service:api", berth.StatusPassing, ""))
		s.has("API service:API=passing")

		testutil.NoError(s, s.DeregisterService(s.Context(), "Api"))
		s.has("")
		s.restart()
		s.has("")
	})
}

func TestSpelling_EachMayBeDeregistered(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		s.register("API", hourlyTTL())
		s.register("api", hourlyTTL())
		for _, id := range []string{"service:API", "service:api"} {
			testutil.NoError(s, s.DeregisterCheck(s.Context(), id))
			s.has("api")
		}
		for _, id := range []string{"API", "api"} {
			testutil.NoError(s, s.DeregisterService(s.Context(), id))
			s.has("")
		}
		s.register("db")
		testutil.NoError(s, s.DeregisterService(s.Context(), "db"))
		testutil.Equal(s, s.DeregisterService(s.Context(), "db"), berth.ErrUnknownService)
	})
}

func TestSpelling_SourcesKeepTheirRanks(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		s.replace(berth.SourceDocker, owned("api", "o1", hourlyTTL()))
		s.has("api service:api=critical")
		s.register("API")
		s.has("API")
		testutil.NoError(s, s.DeregisterService(s.Context(), "api"))
		s.has("api service:api=critical")

		s.register("API")
		s.replace(berth.SourceConfig, svc("Api", 80))
		s.has("Api")
		s.replace(berth.SourceConfig)
		s.has("api service:api=critical")

		testutil.NoError(s, s.DeregisterService(s.Context(), "API"))
		s.restart()
		s.replace(berth.SourceDocker, owned("api", "o1", hourlyTTL()))
		s.has("")
		s.register("API") // ends the suppression
		testutil.NoError(s, s.DeregisterService(s.Context(), "API"))
		s.has("api service:api=critical")
	})
}

func TestSpelling_ChecksAndMaintenanceStayWithTheID(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		s.register("API")
		disk := hourlyTTL()
		disk.Name, disk.ServiceID = "Disk", "api"
		testutil.NoError(s, s.RegisterCheck(s.Context(), disk))
		testutil.NoError(s, s.ServiceMaintenance(s.Context(), "api", &berth.Maintenance{}))
		s.has("API Disk=critical _service_maintenance:API=critical")
		testutil.Equal(s, s.f.check("Disk").ServiceID, "API")

		s.register("Api")
		s.restart()
		s.has("Api Disk=critical _service_maintenance:Api=critical")
		testutil.NoError(s, s.ServiceMaintenance(s.Context(), "API", nil))
		s.restart()
		s.has("Api Disk=critical")
	})
}

func TestSpelling_ADrainStaysWithItsContainer(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		run := func(id, container string) {
			def := owned(id, container)
			def.Meta[berth.MetaContainer] = container
			s.replace(berth.SourceDocker, def)
		}
		run("n1:Web:80", "c1")
		testutil.NoError(s, s.ServiceMaintenance(s.Context(), "n1:Web:80", &berth.Maintenance{}))
		run("n1:web:80", "c2")
		s.has("n1:web:80")
		run("n1:Web:80", "c1")
		s.has("n1:Web:80 _service_maintenance:n1:Web:80=critical")
		run("n1:WEB:80", "c1") // a rename
		s.has("n1:WEB:80 _service_maintenance:n1:WEB:80=critical")
		testutil.NoError(s, s.DeregisterService(s.Context(), "n1:WEB:80"))
		run("n1:web:80", "c1")
		s.has("")
	})
}

// The catalog lowers case, which differs from Unicode's folding both ways.
func TestSpelling_OnlyAsTheCatalogFolds(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		for _, id := range []string{"s", "ſ", "İ", "i", "a-b", "a_b", "Ä", "ä"} {
			s.register(id)
		}
		s.has("a-b a_b i s ä ſ")
	})
}

func TestSpelling_EachMayBeDeregisteredAfterARestart(t *testing.T) {
	for _, ids := range [][]string{{"API", "api"}, {"api", "API"}} {
		withSpellings(t, func(s *spellings) {
			for _, id := range ids {
				s.register(id, hourlyTTL())
			}
			s.restart()
			s.has(ids[1] + " service:" + ids[1] + "=critical")
			for _, id := range ids {
				testutil.NoError(s, s.DeregisterCheck(s.Context(), "service:"+id))
			}
			s.restart()
			s.has(ids[1])
			for _, id := range ids {
				testutil.NoError(s, s.DeregisterService(s.Context(), id))
			}
			s.restart()
			s.has("")
			s.host.registrations.Entries(func(key string, _ []byte) { s.Errorf("%s is still saved", key) })
		})
	}
}

// The registrator passes on only the winner of two containers.
func TestSpelling_EachOfAFileOrAContainerMayBeDeregistered(t *testing.T) {
	for source, defs := range map[string][]berth.ServiceDefinition{
		berth.SourceConfig: {{ID: "API", Name: "web", Check: hourlyTTL()}, {ID: "api", Name: "web", Check: hourlyTTL()}},
		berth.SourceDocker: {owned("api", "o1", hourlyTTL())},
	} {
		for _, ids := range [][]string{{"API", "api"}, {"api", "API"}, {"api", "api"}} {
			withSpellings(t, func(s *spellings) {
				s.replace(source, defs...)
				testutil.NoError(s, s.DeregisterCheck(s.Context(), "service:"+ids[0]))
				testutil.Equal(s, s.DeregisterCheck(s.Context(), "service:"+ids[1]) == nil, ids[0] != ids[1])
				s.has("api")
				testutil.NoError(s, s.DeregisterService(s.Context(), ids[0]))
				testutil.Equal(s, s.DeregisterService(s.Context(), ids[1]) == nil, ids[0] != ids[1])
				s.has("")
			})
		}
	}
}

func TestSpelling_TheJournalHasThatOfTheService(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		s.register("api")
		disk := hourlyTTL()
		disk.Name, disk.ServiceID = "disk", "API"
		testutil.NoError(s, s.RegisterCheck(s.Context(), disk))
		testutil.NoError(s, s.ServiceMaintenance(s.Context(), "API", &berth.Maintenance{}))
		s.has("api _service_maintenance:api=critical disk=critical")
		s.host.registrations.Entries(func(key string, value []byte) {
			testutil.Equal(s, strings.Contains(key+string(value), "API"), false)
		})
	})
}

func TestSpelling_AReplacementIsLoggedOnce(t *testing.T) {
	withSpellings(t, func(s *spellings) {
		var log strings.Builder
		s.host.source(berth.SourceAPI).log = slog.New(slog.NewTextHandler(&log, nil))
		for _, id := range []string{"db", "db", "api", "API", "api"} {
			check := hourlyTTL()
			check.ID = "beat-" + id
			s.register(id, check)
		}
		for _, text := range []string{"ignored=service:api", "ignored=check:beat-api"} {
			testutil.Equal(s, strings.Count(log.String(), text), 1)
		}
		testutil.Equal(s, strings.Count(log.String(), "\n"), 2)
	})
}
