package hostclaims

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/datadir/format"
	"berth/internal/domains"
	"berth/internal/testkit/testutil"
)

const name = "pay.lan."

// cluster is a catalog with an arbiter for each host.
type cluster struct {
	t         *testing.T
	mu        sync.Mutex
	instances []*berth.ServiceInstance // the oldest first
	hosts     map[string]*Arbiter
}

func (c *cluster) Synced() bool { return true }

func (c *cluster) Claimants(name string) []*berth.ServiceInstance {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.instances), func(s *berth.ServiceInstance) bool {
		return !s.HasDNSName(name)
	})
}

func (c *cluster) Instance(node, id string) *berth.ServiceInstance {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := c.index(node, id); i >= 0 {
		return c.instances[i]
	}
	return nil
}

func (c *cluster) index(node, id string) int {
	return slices.IndexFunc(c.instances, func(s *berth.ServiceInstance) bool {
		return s.Node == node && s.ID == id
	})
}

func (c *cluster) replace(node string, defs []berth.ServiceDefinition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := map[string]bool{}
	for _, def := range defs {
		kept[def.ID] = true
		s := &berth.ServiceInstance{Node: node, ID: def.ID, Name: def.Name, Meta: def.Meta}
		if i := c.index(node, def.ID); i >= 0 {
			c.instances[i] = s
		} else {
			c.instances = append(c.instances, s)
		}
	}
	c.instances = slices.DeleteFunc(c.instances, func(s *berth.ServiceInstance) bool {
		return s.Node == node && !kept[s.ID]
	})
	for _, a := range c.hosts {
		a.CatalogChanged([]berth.Change{{Host: name}})
	}
}

type noDefinitions struct{}

func (noDefinitions) ServicesToReview([]string, bool) []berth.ServiceDefinition { return nil }
func (noDefinitions) ServicesWithID(string) []*berth.ServiceInstance            { return nil }
func (noDefinitions) Grant(string, map[string]string)                           {}

func (c *cluster) start(node, dir string) (stop func()) {
	a, err := New(Config{
		Logger: slog.New(slog.DiscardHandler), Node: node, DataDir: dir,
		Catalog: func() Catalog { return c }, Definitions: noDefinitions{},
		Domains: func() ([]domains.Domain, bool) { return nil, true },
		Replace: func(_ string, defs []berth.ServiceDefinition) error {
			c.replace(node, defs)
			return nil
		},
	})
	testutil.NoError(c.t, err)
	c.hosts[node] = a
	ctx, cancel := context.WithCancel(c.t.Context())
	go a.Run(ctx)
	return func() { cancel(); synctest.Wait() }
}

// run sets the containers of a host. Each claims the name, unless "!" precedes it.
func (c *cluster) run(node string, services ...string) {
	var defs []berth.ServiceDefinition
	for _, service := range services {
		service, plain := strings.CutPrefix(service, "!")
		meta := map[string]string{berth.MetaContainer: service}
		if !plain {
			meta[berth.MetaNames] = name + " " + service + ".container"
		}
		defs = append(defs, berth.ServiceDefinition{ID: service, Name: service, Meta: meta})
	}
	testutil.NoError(c.t, c.hosts[node].Replace(berth.SourceDocker, defs))
	synctest.Wait()
}

func (c *cluster) leadsTo() string {
	synctest.Wait()
	if list := c.Claimants(name); len(list) > 0 {
		return list[0].Name
	}
	return ""
}

func TestArbiter_Ownership(t *testing.T) {
	// A step is "HOST SERVICE...", "wait" or "restart HOST", then where the name leads.
	for title, steps := range map[string]string{
		"restart":          "a pay>pay, b x>pay, a>, a pay>pay",
		"one host":         "a pay>pay, a pay x>pay, a x>, a x pay>pay",
		"started together": "a pay x>pay, a x>, a x pay>pay",
		"another host":     "a pay>pay, b x>pay, a>, c pay>pay",
		"long absence":     "a pay>pay, b x>pay, wait>pay, a>, wait>x, c pay>pay, c>",
		"down and up":      "a pay x>pay, a x>, a>, wait>, a x>, a x pay>pay",
		"reboot":           "a pay x>pay, restart a>pay, a>, a x>, a x pay>pay",
		"borrower's agent": "a pay>pay, b x>pay, a>, wait>x, restart b>x, b x>x, a pay>pay",
		"third claimant":   "a pay>pay, b x>pay, a>, wait>x, c y>x, b>, b x>x, a pay>pay",
		"label removed":    "a pay>pay, b x>pay, a>, a !pay>x, a pay>x",
		"renamed":          "a pay>pay, a payments>payments",
		"replaced":         "a pay>pay, a>, b x>x",
		"replicas":         "a pay>pay, b x>pay, c pay>pay, a>pay, wait>pay",
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(t, steps) })
		})
	}
}

func play(t *testing.T, steps string) {
	c := &cluster{t: t, hosts: map[string]*Arbiter{}}
	stop := map[string]func(){}
	for _, node := range []string{"a", "b", "c"} {
		stop[node] = c.start(node, t.TempDir())
	}
	for i, step := range strings.Split(steps, ", ") {
		action, want, _ := strings.Cut(step, ">")
		switch words := strings.Fields(action); words[0] {
		case "wait":
			time.Sleep(Grace + 2*time.Second)
		case "restart":
			stop[words[1]]()
			c.start(words[1], c.hosts[words[1]].cfg.DataDir)
		default:
			c.run(words[0], words[1:]...)
		}
		if got := c.leadsTo(); got != want {
			t.Fatalf("step %d, %q: the name leads to %q", i+1, step, got)
		}
	}
}

func TestNew_Formats(t *testing.T) {
	a, err := New(Config{Logger: slog.Default(), DataDir: "testdata/v1"})
	testutil.NoError(t, err)
	if owner, borrowed := a.Owner(name, "x"); owner != "pay" || !borrowed {
		t.Errorf("version 1: owner %q, borrowed %v", owner, borrowed)
	}
	for content, want := range map[string]error{`{"Version":2}`: format.ErrNewer, "{ cut": nil} {
		dir := t.TempDir()
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "host-claims.json"), []byte(content), 0o600))
		if _, err := New(Config{Logger: slog.Default(), DataDir: dir}); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", content, err, want)
		}
	}
}
