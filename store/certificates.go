package store

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/member"
)

const pathCensus = "/internal/store/census"

// Certificates is what the HTTP API does with host certificates.
type Certificates struct{ store *Store }

// NewCertificates starts nothing.
func NewCertificates(s *Store) Certificates { return Certificates{s} }

// Status lists the hosts. It runs on a server.
func (c Certificates) Status() hostcert.Status { return c.store.certs.roster().Status() }

// RightsOfHash is Store.Rights for a token that a server has withheld from this agent.
func (c Certificates) RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error) {
	return c.store.rights.AwaitHash(ctx, hash)
}

// Rotate replaces the gossip key of all datacenters. It runs on a server.
func (c Certificates) Rotate(ctx context.Context) error {
	s, ok := c.store.role.(*server)
	if !ok {
		return berth.ErrNotLeader
	}
	if err := s.rotateKeys(ctx); err != nil {
		return err
	}
	s.awaitKeys(ctx)
	return nil
}

// Enable takes the next step of a conversion: call it until the stage is enforced. It runs on the leader.
func (c Certificates) Enable(ctx context.Context) (out hostcert.Status, err error) {
	s, ok := c.store.role.(*server)
	switch {
	case !ok || !s.leads():
		return out, berth.ErrNotLeader
	case s.certs.roster().Enforced():
		return c.Status(), nil
	case !s.inPrimary():
		return out, berth.Invalid("run this in the primary datacenter, " + s.cfg.ACL.Primary + ": it converts all")
	case !s.certs.possible:
		return out, berth.Invalid("host certificates need " + conversionNeeds)
	}
	agents, err := s.allAgents(ctx)
	if err == nil {
		err = s.beginConversion(ctx)
	}
	if err != nil {
		return out, err
	}
	out = c.Status()
	for _, id := range agents {
		if h, listed := s.certs.roster().Named(id.Datacenter, id.Node); !listed || id.Server && !h.Server {
			out.Waiting = append(out.Waiting, id.Node+"."+id.Datacenter)
		}
	}
	if len(out.Waiting) > 0 {
		return out, nil
	}
	err = s.editRoster(ctx, rosterEdit{Enforce: true})
	return c.Status(), err
}

const conversionNeeds = "berth 0.3.0 or later, a data_dir, an encrypt key that is verified in both directions, " +
	"and no tls.internal_rpc"

func (s *server) beginConversion(ctx context.Context) error {
	s.editing.Lock()
	defer s.editing.Unlock()
	if s.certs.roster() != nil {
		return nil
	}
	logged, err := s.loggedRoster()
	if err != nil {
		return err
	}
	r, err := hostcert.NewRoster(plain.Each(s.lan.Keys(), base64.StdEncoding.EncodeToString))
	if r.Converting = true; err == nil && logged != nil { // of a restored snapshot
		err = r.Absorb(logged)
	}
	if err != nil {
		return err
	}
	s.log.Info("an operator has begun the conversion to host certificates")
	return s.commitRoster(ctx, r)
}

// census lists the agents of one datacenter.
type census struct {
	Primary   string
	Agents    []hostcert.Identity
	Down, Old []string // those that cannot fetch a certificate now
}

func (s *server) census() census {
	out, met := census{Primary: s.cfg.ACL.Primary}, map[string]bool{}
	for _, m := range s.lan.Members() {
		met[strings.ToLower(m.Name)] = true
		switch _, isServer := member.ParseServer(m); {
		case m.Status == berth.MemberLeft && isServer: // a client also leaves when it is shut down
		case m.Status != berth.MemberAlive:
			out.Down = append(out.Down, m.Name)
		case !understands(m.Tags["features"], featureCerts):
			out.Old = append(out.Old, m.Name)
		default:
			out.Agents = append(out.Agents, hostcert.Identity{Node: m.Name, Datacenter: s.cfg.Datacenter, Server: isServer})
		}
	}
	// Gossip forgets failed members when the servers restart, as they have just done for their upgrade.
	_, checks := s.state().Read().StateChecks(nil, berth.StatusAny)
	for _, c := range checks {
		if c.CheckID == berth.NodeHealthCheckID && !met[strings.ToLower(c.Node)] {
			out.Down = append(out.Down, c.Node)
		}
	}
	return out
}

func (p here) serveCensus(w http.ResponseWriter, _ *http.Request) { answerJSON(w, p.census()) }

func (s *server) censusOf(ctx context.Context, dc string) (out census, err error) {
	if dc == s.cfg.Datacenter {
		return s.census(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, rosterEditTimeout)
	defer cancel()
	err = s.tryDatacenter(dc, func(to remote) error {
		body, err := to.call(ctx, http.MethodGet, pathCensus, nil)
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &out)
	})
	return out, err
}

// allAgents lists the agents of all datacenters. It fails if a conversion would lock one out.
func (s *server) allAgents(ctx context.Context) (all []hostcert.Identity, err error) {
	logged, err := s.loggedRoster()
	if err != nil {
		return nil, err
	}
	for _, dc := range s.cluster.datacenters() {
		c, err := s.censusOf(ctx, dc)
		if logged != nil { // listed hosts have a certificate, and catch up when they return
			inDatacenter := func(h hostcert.Host) bool { return h.Datacenter == dc }
			restored := logged.Enforced() || len(logged.Absorbed) > 0
			if err != nil && restored && slices.ContainsFunc(logged.Hosts, inDatacenter) {
				continue // it refuses this server until that has a certificate
			}
			c.Down = slices.DeleteFunc(c.Down, func(node string) bool {
				_, listed := logged.Named(dc, node)
				return listed
			})
		}
		why := ""
		switch {
		case err != nil:
			why = fmt.Sprintf("its servers must be reachable, and run berth 0.3.0 or later (%v)", err)
		case c.Primary != s.cfg.Datacenter:
			why = "its servers need primary_datacenter: " + s.cfg.Datacenter
		case len(c.Old) > 0:
			why = "these agents need " + conversionNeeds + ": " + problems.Names(c.Old)
		case len(c.Down) > 0:
			why = "these hosts are down, and would be locked out: " + problems.Names(c.Down) +
				"; start them, or if they are gone for good, run `berth force-leave -prune NODE`"
		}
		if why != "" {
			return nil, berth.Invalid("datacenter " + dc + " is not ready: " + why)
		}
		all = append(all, c.Agents...)
	}
	return all, nil
}
