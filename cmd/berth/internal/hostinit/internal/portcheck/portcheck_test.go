package portcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/host/runner"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/gossip"
)

// clientAt is the configuration of a client on loopback.
func clientAt(t *testing.T, port int) *options.Config {
	text := fmt.Sprintf("{node_name: new, bind_addr: 127.0.0.1, data_dir: %s, ports: {serf_lan: %d}}", t.TempDir(), port)
	cfg, err := options.Sources{Sources: config.Sources{Inline: []string{text}}}.Validate()
	testutil.NoError(t, err)
	return cfg
}

// noPrograms is a host without a firewall.
type noPrograms struct{ runner.Runner }

func (noPrograms) Run(context.Context, string, ...string) (string, error) {
	return "", errors.New("not installed")
}

func checker(cfg *options.Config, out *strings.Builder) Checker {
	say := func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) }
	return Checker{Current: cfg, Programs: noPrograms{}, Say: say, Step: say}
}

func contains(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("no %q in %v", want, got)
	}
}

// cluster has a real server, which runs the probes and acknowledges the pings.
func cluster(t *testing.T) (jointoken.Token, enroll.Cluster) {
	key := gossip.NewKey()
	s, err := store.New(store.Config{
		Logger: testutil.Logger(t), NodeName: "s1", Datacenter: "dc1", Server: true, BootstrapExpect: 1, EncryptKey: key,
		Net: store.NetConfig{BindAddr: "127.0.0.1", ServerPort: testutil.FreePort(t), LANPort: testutil.FreePort(t), WANPort: -1},
	})
	testutil.NoError(t, err)
	store.NewEnrollment(s, "consul")
	testutil.Start(t, s.Run)
	expires := time.Now().Add(time.Hour)
	stored := berth.ACLToken{
		AccessorID: berth.NewUUID(), SecretID: berth.NewUUID(), Description: jointoken.Description, Local: true, Expires: expires.UnixNano(),
	}
	testutil.Eventually(t, time.Minute, 20*time.Millisecond, func() error {
		_, err := s.ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLCreate, Token: &stored})
		return err
	})
	var token jointoken.Token
	var c enroll.Cluster
	testutil.Eventually(t, time.Minute, 20*time.Millisecond, func() (err error) {
		issuer := jointoken.Issuer{Cluster: clusterid.Origin(s.ClusterID()), Accessor: stored.AccessorID, SecretID: stored.SecretID}
		if token, err = issuer.Token([]netip.AddrPort{netip.MustParseAddrPort(s.Addr())}, expires); err == nil {
			c, _, err = enroll.Enroll(t.Context(), token, enroll.Request{Node: "new"})
		}
		return err
	})
	return token, c
}

func TestCheck(t *testing.T) {
	t.Parallel()
	token, c := cluster(t)
	var out strings.Builder
	cfg := clientAt(t, testutil.FreePort(t))
	testutil.NoError(t, checker(cfg, &out).Check(t.Context(), token, c, cfg))
	testutil.Equal(t, out.String(), "TCP and UDP pass in both directions between this host and s1.\n")
	testutil.NoError(t, Free(cfg)) // the agent needs the ports next

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	testutil.Equal(t, errors.Is(checker(cfg, &out).Check(ended, token, c, cfg), context.Canceled), true)

	closed := testutil.FreePort(t)
	c.Servers[0].LANPort = uint16(closed)
	contains(t, checker(cfg, &out).Check(t.Context(), token, c, cfg), fmt.Sprintf("this host cannot reach %d/tcp, %[1]d/udp of s1", closed))
}

func TestFree_NamesThePortInUse(t *testing.T) {
	port := testutil.FreePort(t)
	other, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port))
	testutil.NoError(t, err)
	contains(t, Free(clientAt(t, port)), strconv.Itoa(port))
	testutil.NoError(t, other.Close())
	testutil.NoError(t, Free(clientAt(t, port)))
}

func TestReport(t *testing.T) {
	at := func(name string) enroll.Server {
		return enroll.Server{Name: name, Addr: netip.MustParseAddrPort("127.0.0.2:8300")}
	}
	lan, wan := []port{{network: "udp", number: 8301}}, []port{{network: "udp", number: 8302, wan: true}}
	for name, c := range map[string]struct {
		links   []*link
		refuses bool
		text    string
	}{
		"closed here":     {[]*link{{server: at("a"), inbound: lan}}, true, "a (127.0.0.2) cannot reach 8301/udp of this host"},
		"only the WAN":    {[]*link{{server: at("a"), outbound: wan}}, false, "A second datacenter needs it"},
		"one is down":     {[]*link{{server: at("a"), outbound: lan, down: true}, {server: at("b")}}, false, "does not respond on any port"},
		"all are down":    {[]*link{{server: at("a"), outbound: lan, down: true}}, true, "this host cannot reach 8301/udp of a"},
		"an older server": {[]*link{{server: at("a"), unasked: io.EOF}}, false, "has not checked this host's ports"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			err := checker(nil, &out).report(c.links, netip.MustParseAddr("127.0.0.1"))
			testutil.Equal(t, err != nil, c.refuses)
			contains(t, fmt.Sprint(&out, err), c.text)
		})
	}
}
