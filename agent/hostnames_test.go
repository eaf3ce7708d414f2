package agent

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestAgent_HostsAndTheirGrantOutlastARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &overridable{T: t, f: newFake()}
		o.openJournal("testdata/hosts-1.journal")
		defer start(t, o.a)()
		testutil.Equal(t, fmt.Sprint(o.a.ServicesWithHosts()[0].Hosts), "[nas.example.com]")
		testutil.Equal(t, o.a.Services()[0].HasDNSName("nas.example.com."), true)

		testutil.NoError(t, o.a.RegisterService(t.Context(), &berth.ServiceDefinition{Name: "nas"}, true))
		testutil.Equal(t, len(o.a.Services()[0].Meta), 0)
		testutil.Equal(t, len(o.a.ServicesWithHosts()), 0)
	})
}

func TestAgent_HasOnlyRivalsOfAChangeReviewed(t *testing.T) {
	a := newAgent(t, testConfig(newFake()))
	defer start(t, a)()
	register := func(name string, hosts ...string) {
		testutil.NoError(t, a.RegisterService(t.Context(), &berth.ServiceDefinition{Name: name, Hosts: hosts}, false))
	}
	review := func(names ...string) (ids []string) {
		for _, def := range a.ServicesToReview(names, false) {
			ids = append(ids, def.ID+def.Meta["granted"])
		}
		return slices.Sorted(slices.Values(ids))
	}
	register("nas", "nas.lan", "disk.lan")
	register("tv", "tv.lan")
	a.GrantHosts(map[string]map[string]string{"nas": {"granted": "!"}, "tv": {"granted": "!"}})
	testutil.Equal(t, review(), []string{"nas!", "tv!"})
	testutil.Equal(t, len(review()), 0)
	testutil.Equal(t, review("tv.lan.", "radio.lan."), []string{"tv!"})
	register("backup", "disk.lan")
	testutil.Equal(t, review(), []string{"backup", "nas!"})

	register("tv")
	testutil.Equal(t, len(review("tv.lan.")), 0)
	register("tv", "tv.lan")
	testutil.Equal(t, review(), []string{"tv"})
}

func TestAgent_RefusesWrongHosts(t *testing.T) {
	long := strings.Repeat("abcdefghi.", 20)
	for hosts, want := range map[string]string{
		"https://nas.lan": "not a host name", "a.lan=web": "not a host name", "a.lan b.lan": "not a host name",
		"Box.lan.": "lead to itself", "*.lan": "lead to itself",
		long + "a," + long + "b," + long + "c": "512 bytes",
	} {
		def := berth.ServiceDefinition{Name: "nas", Address: "box.lan", Hosts: strings.Split(hosts, ",")}
		if err := Validate(Config{}, berth.SourceConfig, []berth.ServiceDefinition{def}, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", hosts, err, want)
		}
	}
}

func TestAgent_ChecksFollowTheirService(t *testing.T) {
	var port int
	device := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/login" { // no resolver is asked for a name below onion
			http.Redirect(w, r, fmt.Sprintf("http://nas.onion:%d/login", port), http.StatusFound)
		}
	}))
	port = device.Listener.Addr().(*net.TCPAddr).Port
	device.Start()
	defer device.Close()
	f := newFake()
	cfg := testConfig(f)
	cfg.Address = "127.0.0.1"
	a := newAgent(t, cfg)
	defer start(t, a)()
	def := berth.ServiceDefinition{Name: "nas", Port: port, Hosts: []string{"nas.onion"}}
	for _, target := range []berth.CheckTarget{{HTTP: "/"}, {TCP: berth.OwnPort}, {TCP: "True"}, {TCP: fmt.Sprint("nas.onion:", port)}} {
		target.Interval = berth.Duration(time.Second)
		def.Checks = append(def.Checks, &berth.CheckDefinition{CheckTarget: target})
	}
	for _, want := range []string{"=passing", "=critical"} {
		testutil.NoError(t, a.RegisterService(t.Context(), &def, false))
		testutil.Eventually(t, 30*time.Second, 20*time.Millisecond, func() error {
			if strings.Count(f.ids(), want) != 4 {
				return fmt.Errorf("got %s, want all %s", f.ids(), want)
			}
			return nil
		})
		def.Address, def.Checks = "127.0.0.2", nil
	}
}

func TestAimAt_IPv6(t *testing.T) {
	w := &wantedCheck{def: &berth.CheckDefinition{CheckTarget: berth.CheckTarget{HTTP: "//x?y"}}}
	for _, address := range []string{"fd00::7", "[fd00::7]"} {
		testutil.Equal(t, aimAt(w, &berth.ServiceDefinition{Address: address, Port: 81}, "").def.HTTP, "http://[fd00::7]:81//x?y")
	}
}
