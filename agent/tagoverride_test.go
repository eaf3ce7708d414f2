package agent

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

// overridable is a host with the service s, whose tags others may change.
type overridable struct {
	*testing.T
	f      *fakeCatalog
	a      *Agent
	cfg    Config
	stop   func()
	source string
	def    berth.ServiceDefinition // the last one
}

func eachSource(t *testing.T, test func(o *overridable)) {
	for _, source := range []string{berth.SourceAPI, berth.SourceConfig, berth.SourceDocker} {
		t.Run(source, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := &overridable{T: t, f: newFake(), source: source}
				o.cfg = testConfig(o.f)
				o.cfg.DataDir = t.TempDir()
				o.a = newAgent(t, o.cfg)
				o.stop = start(t, o.a)
				defer func() { o.stop() }()
				o.register("first")
				o.want("first")
				test(o)
			})
		})
	}
}

func (o *overridable) register(tag string) {
	o.def = berth.ServiceDefinition{Name: "s", Tags: []string{tag}, EnableTagOverride: true}
	o.submit()
}

func (o *overridable) submit() {
	if o.source == berth.SourceAPI {
		testutil.NoError(o, o.a.RegisterService(o.Context(), &o.def, false))
	} else {
		testutil.NoError(o, o.a.Replace(o.source, []berth.ServiceDefinition{o.def}))
	}
}

func (o *overridable) restart() {
	o.stop()
	o.a = newAgent(o.T, o.cfg)
	if o.source != berth.SourceAPI {
		testutil.NoError(o, o.a.Replace(o.source, []berth.ServiceDefinition{o.def}))
	}
	o.stop = start(o.T, o.a)
}

func (o *overridable) serversAway(err error) {
	o.f.set(func() { o.f.down = err })
	advance(time.Second)
}

// retag changes the tags in the catalog, as another client does.
func (o *overridable) retag(tag string) {
	o.f.set(func() {
		row := *o.f.services["s"]
		row.Tags = []string{tag}
		o.f.putService(&row)
	})
}

// want waits for some rounds of anti-entropy.
func (o *overridable) want(tag string) {
	o.Helper()
	advance(10 * time.Minute)
	o.f.set(func() { testutil.Equal(o, o.f.services["s"].Tags, []string{tag}) })
	testutil.Equal(o, o.a.Services()[0].Tags, []string{tag})
}

func TestTagOverride_ChangeDuringAnOutageStays(t *testing.T) {
	for name, then := range map[string]func(*overridable){"at once": func(*overridable) {}, "after a restart": (*overridable).restart} {
		t.Run(name, func(t *testing.T) {
			eachSource(t, func(o *overridable) {
				o.serversAway(berth.ErrNoServers)
				o.register("second")
				advance(time.Hour)
				then(o)
				o.serversAway(nil)
				o.want("second")
				o.retag("theirs")
				o.want("theirs")
			})
		})
	}
}

func TestTagOverride_OwnTagsAgainDuringAnOutage(t *testing.T) {
	eachSource(t, func(o *overridable) {
		o.retag("theirs")
		o.want("theirs")
		o.serversAway(berth.ErrNoLeader)
		if o.source == berth.SourceAPI {
			testutil.NoError(o, o.a.DeregisterService(o.Context(), "s"))
		} else {
			testutil.NoError(o, o.a.Replace(o.source, nil))
		}
		o.register("first")
		o.restart()
		o.serversAway(nil)
		o.want("first")
	})
}

func TestTagOverride_OthersTagsSurviveARestart(t *testing.T) {
	eachSource(t, func(o *overridable) {
		o.retag("theirs")
		o.restart()
		o.want("theirs")
	})
}

func TestTagOverride_DefinitionChangedWhileTheAgentWasDown(t *testing.T) {
	eachSource(t, func(o *overridable) {
		if o.source != berth.SourceAPI {
			o.def.Tags = []string{"second"}
			o.restart()
			o.want("second")
		}
	})
}

func TestTagOverride_OlderBackupUndoesNothing(t *testing.T) {
	eachSource(t, func(o *overridable) {
		backup := o.f.services["s"]
		o.register("second")
		advance(time.Second)
		o.f.set(func() { o.f.services["s"], o.f.index = backup, backup.ModifyIndex })
		o.want("second")
		o.retag("theirs")
		o.want("theirs")
	})
}

// The fixture has a registration with the tag "second", which the catalog has not got.
func TestTagOverride_OpensVersion1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &overridable{T: t, f: newFake()}
		o.f.putService(&berth.ServiceInstance{ID: "s", Name: "s", Tags: []string{"first"}, EnableTagOverride: true})
		o.openJournal("testdata/tags-1.journal")
		defer start(t, o.a)()
		o.want("second")
	})
}

// The fixture is of a container's service, whose tags the catalog has got.
func TestTagOverride_OpensTheJournalOf040(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &overridable{T: t, f: newFake()}
		o.openJournal("testdata/tags-3d74164.journal")
		testutil.Equal(t, o.a.host.sentTags["s"], sentTags{Version: 1, Sent: true, Tags: []string{"first"}, Owner: "e/c/1", Index: 3})
		start(t, o.a)() // closes the journal
	})
}

// openJournal makes an agent whose service journal is a copy of the fixture.
func (o *overridable) openJournal(fixture string) {
	o.cfg = testConfig(o.f)
	o.cfg.DataDir = o.TempDir()
	saved, err := os.ReadFile(fixture)
	testutil.NoError(o, err)
	path := datadir.ServiceJournal.In(o.cfg.DataDir).Path
	testutil.NoError(o, os.MkdirAll(filepath.Dir(path), 0o700))
	testutil.NoError(o, os.WriteFile(path, saved, 0o600))
	o.a = newAgent(o.T, o.cfg)
}

func TestAgent_Compare_RemovesAServiceThatIsNamedConsul(t *testing.T) {
	withAgent(t, func(t *testing.T, f *fakeCatalog, a *Agent) {
		def := berth.ServiceDefinition{ID: "consul-ui", Name: berth.ConsulServiceName}
		testutil.NoError(t, a.RegisterService(t.Context(), &def, false))
		f.set(func() { f.down = berth.ErrNoServers })
		testutil.NoError(t, a.DeregisterService(t.Context(), def.ID))
		f.set(func() { f.down = nil })
		advance(time.Minute)
		testutil.Equal(t, f.ids(), "")
	})
}

func TestTagOverride_RegisteringAgainRestoresTheOwnTags(t *testing.T) {
	eachSource(t, func(o *overridable) {
		if o.source == berth.SourceAPI {
			o.retag("theirs")
			o.want("theirs")
			o.register("first")
			o.want("first")
		}
	})
}

func TestTagOverride_AnotherChangeDuringAnOutageKeepsOthersTags(t *testing.T) {
	eachSource(t, func(o *overridable) {
		o.serversAway(berth.ErrNoServers)
		o.def.Port = 81
		o.submit()
		advance(time.Minute)
		o.retag("theirs")
		o.serversAway(nil)
		o.want("theirs")
		testutil.Equal(o, o.f.services["s"].Port, 81)
	})
}
