package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/testkit/history"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/gossip"
)

// datacenter is one cluster with its clients' work.
type datacenter struct {
	*testcluster.Cluster
	t        *testing.T
	name     string
	starting func() // called by Start, before the store runs
	load     load
	backup   backup
	imaged   *host
	image    string // an earlier copy of that host's data directory

	mu      sync.Mutex // held by the schedule to change members, and by others to read it
	members []*host
}

func (s *schedule) newDatacenter(name string) *datacenter {
	dc := &datacenter{t: s.t, name: name}
	dc.Cluster = testcluster.New(s.t, testcluster.Options{
		Datacenter: name, Disk: true, Handler: func(*testcluster.Node) http.Handler { dc.starting(); return nil },
	})
	return dc
}

func (dc *datacenter) setMembers(members []*host) {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	dc.members = members
}

func (dc *datacenter) anyAgent(rnd *rand.Rand) history.Agent {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	return pick(rnd, dc.members).call
}

func (dc *datacenter) servers() []*host { return those(dc.members, (*host).server) }

// leader is a server that takes itself for the leader, or else any.
func (dc *datacenter) leader() *host {
	return append(those(dc.members, (*host).leads), dc.servers()...)[0]
}

func those(hosts []*host, wanted func(*host) bool) []*host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return !wanted(h) })
}

func except(hosts []*host, unwanted ...*host) []*host {
	return those(hosts, func(h *host) bool { return !slices.Contains(unwanted, h) })
}

func pick[T any](rnd *rand.Rand, from []T) T { return from[rnd.IntN(len(from))] }

// newHost has the settings that `berth init` writes on every host.
func (s *schedule) newHost(dc *datacenter, server bool) *host {
	h := &host{schedule: s, dc: dc, index: dc.Add(server)}
	h.Node = dc.Nodes[h.index]
	cfg := h.config()
	cfg.SetUpByInit, cfg.RejoinAfter = true, true
	cfg.ACL = store.ACLConfig{Mode: berth.ACLDeny, Primary: "dc1", InitialToken: managementToken}
	cfg.ReconnectAfter = s.plan.reapAfter
	if s.plan.compacts && h.index%2 == 0 {
		cfg.Raft.SnapshotThreshold, cfg.Raft.TrailingLogs = 50, 20
	} else if s.plan.compacts {
		cfg.Raft.SegmentBytes, cfg.Raft.TrailingBytes = 8<<10, 8<<10
	}
	s.hosts = append(s.hosts, h)
	return h
}

// found is `berth init` on the first server of a datacenter.
func (s *schedule) found(name string) {
	dc := s.newDatacenter(name)
	h := s.newHost(dc, true)
	h.config().BootstrapExpect = 1
	if len(s.datacenters) == 0 {
		credentials, err := hostcert.Found(hostcert.Identity{Node: h.Name, Datacenter: name, Server: true}, gossip.NewKey())
		testutil.NoError(s.t, err)
		testutil.NoError(s.t, credentials.Save(h.config().DataDir))
	} else {
		s.enroll(h, s.datacenters[0])
	}
	permission := filepath.Join(h.config().DataDir, enroll.NewClusterFile)
	testutil.NoError(s.t, os.WriteFile(permission, nil, 0o600))
	h.start()
	dc.setMembers([]*host{h})
	s.startLoad(dc)
	testutil.NoError(s.t, os.RemoveAll(permission))
	s.datacenters = append(s.datacenters, dc)
	s.saveSnapshot(dc)
}

// join is `berth init -join` on a new host.
func (s *schedule) join(dc *datacenter, server bool) {
	h := s.newHost(dc, server)
	s.enroll(h, dc)
	s.note("%s joins at %s", h, h.IP)
	h.start()
	dc.setMembers(append(dc.members, h))
}

// enroll gives a stopped host its certificate and join addresses, by a join token of a datacenter.
func (s *schedule) enroll(h *host, at *datacenter) { s.enrollAt(h, at, at.leader) }

func (s *schedule) enrollAt(h *host, at *datacenter, issuer func() *host) {
	cfg, credentials := h.config(), hostcert.Credentials{Key: hostcert.NewKey()}
	request := enroll.Request{
		Node: cfg.NodeName, Datacenter: cfg.Datacenter, Server: cfg.Server,
		Addr: netip.MustParseAddr(h.IP), CSR: credentials.Key.Request(),
	}
	var cluster enroll.Cluster
	s.insist("enroll "+h.String(), issuer, func(ctx context.Context, server *store.Store) error {
		token, err := joinToken(ctx, server)
		if err == nil {
			cluster, _, err = enroll.Enroll(ctx, token, request)
		}
		if err == nil {
			credentials.Grant, err = enroll.Certify(ctx, token, request)
		}
		return err
	})
	testutil.NoError(s.t, credentials.Save(cfg.DataDir))
	cfg.ACL.Primary = cluster.PrimaryDatacenter
	cfg.Join = store.JoinConfig{}
	if cfg.Server {
		cfg.Join.WAN = cluster.WANSeeds
	}
	if at == h.dc {
		cfg.BootstrapExpect = 0
		for _, server := range cluster.Servers {
			cfg.Join.LAN = append(cfg.Join.LAN, server.Gossip().String())
		}
	}
}

func joinToken(ctx context.Context, server *store.Store) (jointoken.Token, error) {
	expires := time.Now().Add(time.Hour)
	made, err := server.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{
		Description: jointoken.Description, Local: true, Created: time.Now().UnixNano(), Expires: expires.UnixNano(),
	}})
	cluster := server.Stats()["consul"]["cluster_id"]
	if err != nil || cluster == "" {
		return jointoken.Token{}, errors.Join(errors.New("no join token"), err)
	}
	issuer := jointoken.Issuer{Cluster: cluster, Accessor: made.Token.AccessorID, SecretID: made.Token.SecretID}
	return issuer.Token([]netip.AddrPort{netip.MustParseAddrPort(server.Addr())}, expires)
}
