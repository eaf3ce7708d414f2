package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/gossip"
)

// mistakes recover a cluster whose servers are only out of reach. Each returns the recovered hosts.
var mistakes = map[string]func(scene) []*host{
	"a server":     func(s scene) []*host { return []*host{s.continueAlone(s.cutOff(pick(s.rnd, s.dc.servers())))} },
	"a backup":     scene.restoreBesideServers,
	"only clients": scene.foundBesideServers,
}

func TestMistakenRecovery(t *testing.T) {
	testutil.Long(t)
	for name, mistake := range mistakes {
		for _, undo := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", undone=", undo), func(t *testing.T) {
				op := operation{name, beforeMistake, func(s scene) { s.fork(mistake, undo) }}
				simulate(t, plan{steps: []step{{operation: op, pause: time.Second}}})
			})
		}
	}
}

func TestMistakenRecovery_TheSidesRemoveEachOther(t *testing.T) {
	mistake := func(s scene) []*host {
		h := s.continueAlone(s.cutOff(s.dc.servers()[0]))
		remove := func(at, gone *host) {
			s.insist("remove", func() *host { return at }, func(ctx context.Context, server *store.Store) error {
				_, err := store.NewRemover(server).Remove(ctx, "", gone.Name)
				return err
			})
		}
		for _, other := range s.apartFrom(h) {
			remove(h, other)
		}
		remove(s.apartFrom(h)[0], h)
		return []*host{h}
	}
	op := operation{t.Name(), beforeDisaster(3), func(s scene) { s.fork(mistake, true) }}
	simulate(t, plan{steps: []step{{operation: op, pause: time.Second}}})
}

func beforeMistake(s scene) {
	beforeLongOutage(s) // for its clients
	beforeDisaster(2 + s.rnd.IntN(2))(s)
	s.await("converge", s.converged)
	s.saveSnapshot(s.dc)
}

func (s scene) recoverByMistake() {
	kinds := []string{"a server", "a server", "a backup"}
	if len(s.datacenters) == 1 { // a new cluster would leave the other datacenters
		kinds = append(kinds, "only clients")
	}
	s.fork(mistakes[pick(s.rnd, kinds)], s.rnd.IntN(2) == 0)
}

// fork has all sides take writes until they are one cluster again. The final audit then misses any that the files lacked.
func (s scene) fork(mistake func(scene) []*host, undo bool) {
	deleted := s.planDeletions()
	stopWriting := s.writeEverywhere()
	recovered := mistake(s)
	s.endFaults()
	s.sleep(between(s.rnd, time.Second, 30*time.Second))
	s.deleteEverywhere(deleted)
	s.dc.Heal()
	keep := pick(s.rnd, recovered)
	if undo {
		keep = pick(s.rnd, except(s.dc.servers(), recovered...))
	}
	saved := s.resolveFork(keep, deleted)
	s.followDoctor(s.dc, keep)
	stopWriting()
	for _, kv := range saved {
		s.await("import "+kv.Key, func() error {
			_, err := keep.call(s.t.Context(), http.MethodPut, "/v1/kv/"+kv.Key, string(kv.Value))
			return err
		})
	}
	s.audit(s.dc)
	s.await("converge", s.converged)
	s.saveSnapshot(s.dc) // the last one may be of a cluster that is gone
	s.startLoad(s.dc)
}

func (s scene) writeEverywhere() (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	for _, h := range s.dc.members {
		s.dc.load.clients.Go(func() {
			for backoff.Sleep(ctx, 3*time.Second) == nil {
				s.dc.load.ledger.write(ctx, h.call, fmt.Sprint(s.now(), "-", h.index))
			}
		})
	}
	return func() {
		cancel()
		s.dc.load.clients.Wait()
	}
}

// cutOff lasts until Heal.
func (s scene) cutOff(h *host) *host {
	s.note("%s is cut off", h)
	for _, peer := range except(s.hosts, h) {
		s.dc.Impair(h.Node, peer.Node, memnet.Cut)
		s.dc.Impair(peer.Node, h.Node, memnet.Cut)
	}
	return h
}

func (s scene) continueAlone(h *host) *host {
	s.await("start "+h.String(), func() error { return holds(h.history() != "", "it has yet to read its cluster's ID") })
	before := h.history()
	s.recoverAt(h, recovery.Continue, func(now recovery.Survey) bool { return clusterid.Supersedes(now.Self().Cluster, before) })
	return h
}

func (s scene) clients() []*host { return except(s.dc.members, s.dc.servers()...) }

func (s scene) restoreBesideServers() []*host {
	s.sleep(5 * time.Second) // for writes that the backup lacks
	h := s.cutOff(pick(s.rnd, s.clients()))
	for _, off := range append(except(s.hosts, s.members()...), s.dc.servers()...) {
		defer off.down(powerOff)()
	}
	defer h.down(stop)()
	s.installBackup(h)
	return []*host{h}
}

// foundBesideServers is `berth recover` without a file, on one or two clients.
func (s scene) foundBesideServers() []*host {
	s.endFaults()
	founders := s.clients()[:1+s.rnd.IntN(2)]
	for _, h := range founders {
		var own bytes.Buffer
		agent, lost := store.NewRecovery(s.cutOff(h).Store), h.history()
		testutil.NoError(s.t, agent.SaveOwn(&own))
		former := slices.DeleteFunc(agent.Hosts(), func(other recovery.Host) bool { return other.Node == h.Name })
		up, cfg := h.down(stop), h.config()
		cfg.DataDir, cfg.Server, cfg.BootstrapExpect, cfg.Join = testcluster.Of(s.t).NewDir(), true, 1, store.JoinConfig{}
		credentials, err := recovery.NewAuthority(h.Name, s.dc.name, gossip.NewKey(), former)
		testutil.NoError(s.t, err)
		_, err = recovery.Founding(lost, own.Bytes()).Stage(cfg.DataDir)
		testutil.NoError(s.t, errors.Join(err, credentials.Save(cfg.DataDir)))
		up()
	}
	return founders
}

// leaderOf returns the host that makes the list of problems for h.
func (s scene) leaderOf(h *host) *host {
	return append(those(s.dc.members, func(other *host) bool { return other.leads() && other.history() == h.history() }), h)[0]
}

// doctor is the list that `berth doctor` shows on a server, without the other hosts' own reports.
func (s scene) doctor(h *host) []problems.Problem {
	h = s.leaderOf(h)
	fleet, _, _ := h.Fleet(s.t.Context(), berth.QueryOptions{Consistency: berth.ConsistencyStale}) // as in problems.Monitor
	own := new(problems.Report)
	own.Add(h.Name, h.Findings())
	facts := problems.Facts{
		Datacenter: s.dc.name, Self: h.Name, Nodes: fleet.Nodes, Members: h.Members(false), Findings: h.LeaderFindings(),
		Reports: map[string]*problems.Report{h.Name: own}, Now: time.Now(),
	}
	if health, err := h.AutopilotHealth(); err == nil {
		facts.Autopilot = &health
	}
	list := slices.DeleteFunc(problems.Evaluate(&facts).Problems, failsOnPurpose)
	problems.Sort(list)
	return list
}

// reportsFork returns nil if the fork is a server's first problem, and no other one is about a server of another side.
func (s scene) reportsFork(h *host) error {
	list := s.doctor(h)
	if len(list) == 0 || !strings.Contains(list[0].Why, "clusters parted at") || strings.Contains(list[0].Why, "unknown amount") {
		return fmt.Errorf("%s reports %+v", h, list)
	}
	for _, other := range s.apartFrom(h) {
		for _, p := range list[1:] {
			if strings.Contains(p.Remedy, "berth recover") || strings.Contains(p.What+p.Remedy, other.Name) {
				return fmt.Errorf("%s also reports %+v", h, p)
			}
		}
	}
	return nil
}

func (s scene) apartFrom(h *host) []*host {
	return those(s.dc.servers(), func(other *host) bool { return other.history() != h.history() })
}

var wayOut = regexp.MustCompile("To keep ([^:]*): (?:that side needs a leader[^`]* stop berth on ([^`]*) and run `berth recover` on " +
	"([^;]*); then )?run `berth join-token create` on ([^,]*), and `berth init -join TOKEN -server` on ([^.]*)")

func (s scene) named(list string) []*host {
	names := strings.Split(strings.ReplaceAll(list, " and others", ""), ", ")
	return those(s.dc.members, func(h *host) bool { return slices.Contains(names, h.Name) })
}

// resolveFork follows the remedy that any side prints for keeping that of one host. It returns the keys in the files that
// the joins have named.
func (s scene) resolveFork(keep *host, deleted deletions) (saved []apitypes.ExportedKey) {
	for round := 0; len(s.apartFrom(keep)) > 0; round++ {
		if round == 4 {
			s.t.Fatalf("the remedies leave %v apart", s.apartFrom(keep))
		}
		s.sleep(20 * time.Second) // a side that can have a leader elects one
		var way []string
		s.await("report the fork on all sides", func() error {
			for _, h := range s.dc.servers() {
				if err := s.reportsFork(h); err != nil {
					return err
				}
			}
			remedy := s.doctor(pick(s.rnd, s.dc.servers()))[0].Remedy
			for _, way = range wayOut.FindAllStringSubmatch(remedy, -1) {
				if s.named(way[1])[0].history() == keep.history() {
					// A heartbeat from before the cut can arrive late, and a server then has a leader for a second.
					return holds(way[2] != "" || s.leaderOf(keep).leads(), "it takes a leader for granted: "+way[0])
				}
			}
			return fmt.Errorf("no way to keep %s in: %s", keep, remedy)
		})
		saved = append(saved, s.followWayOut(way, deleted)...)
	}
	return saved
}

func (s scene) followWayOut(way []string, deleted deletions) (saved []apitypes.ExportedKey) {
	s.note("doctor says: %s", way[0])
	stopped := map[*host]func(){}
	for _, h := range s.named(way[2]) {
		stopped[h] = h.down(stop)
	}
	for _, h := range s.named(way[3]) {
		s.continueAlone(h)
	}
	at := s.named(way[4])[0]
	for _, h := range s.named(way[5]) {
		other := recovery.Baseline{Since: clusterid.Parted(h.history(), at.history()).Index}
		s.insist("compare", func() *host { return at }, func(ctx context.Context, server *store.Store) error {
			token, err := joinToken(ctx, server)
			other.Rows = enroll.Inventory(ctx, token)
			return errors.Join(err, holds(other.Rows != nil, "no inventory"))
		})
		if stopped[h] == nil {
			stopped[h] = h.down(pick(s.rnd, []func(*testcluster.Cluster, int){stop, kill}))
		}
		found, err := store.Salvage(*h.config(), os.DirFS(filepath.Join(h.config().DataDir, "raft")), other)
		testutil.NoError(s.t, err)
		s.accountFor(deleted, h, other.Since, found)
		if file := found.Files[recovery.NewKeysFile]; file != nil {
			var keys []apitypes.ExportedKey
			testutil.NoError(s.t, json.Unmarshal(file, &keys))
			saved = append(saved, keys...)
		}
		s.note("%s saves %v, and joins", h, found.Writes)
		s.rejoin(h, at, way[0])
		stopped[h]()
		s.await("join", func() error { return holds(h.history() == at.history() && h.Leader() != "", h.String()+" is apart") })
	}
	return saved
}

func TestPromotion_KeepsWhatTheFormerPrimaryHasRevoked(t *testing.T) {
	prepare := func(s scene) {
		s.join(s.dc, false)
		beforePromotion(s)
	}
	run := func(s scene) {
		former, next, removed := s.dc.leader(), s.cutOff(s.datacenters[1].leader()), s.clients()[0]
		s.recoverAt(next, recovery.Promote, func(now recovery.Survey) bool { return now.Primary == "dc2" })
		slices.Reverse(s.datacenters)
		s.remove(removed)
		_, err := former.call(s.t.Context(), http.MethodPut, "/v1/acl/policy", `{"Name": "meanwhile"}`)
		testutil.NoError(s.t, err)
		s.dc.Heal()
		for _, h := range []*host{former, next} {
			s.await("name the remedy", func() error {
				found := fmt.Sprint(h.LeaderFindings())
				return holds(strings.Contains(found, "`berth acl adopt -replace` on a server of dc1"), found)
			})
			s.await("revoke", func() error { return holds(rosterOf(s, h).Removed("dc1", removed.Name), "the host is valid") })
		}
		testutil.NoError(s.t, former.ACLAdopt(s.t.Context()))
		s.await("close the problem", func() error {
			found := append(former.LeaderFindings(), next.LeaderFindings()...)
			return holds(len(found) == 0, fmt.Sprint(found))
		})
	}
	simulate(t, plan{steps: []step{{operation: operation{t.Name(), prepare, run}, pause: time.Second}}})
}
