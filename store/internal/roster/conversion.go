package roster

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// PathCensus is the endpoint of ServeCensus.
const PathCensus = "/internal/store/census"

// Convert takes the next step of a conversion: call it until the stage is enforced. It runs on the leader.
func (s *Server) Convert(ctx context.Context) (out hostcert.Status, err error) {
	switch {
	case !s.cfg.Raft.Leads():
		return out, berth.ErrNotLeader
	case s.cfg.Credentials.Roster().Enforced():
		return s.cfg.Credentials.Roster().Status(), nil
	case !s.cfg.Self.InPrimary():
		return out, berth.Invalid("run this in the primary datacenter, " + s.cfg.Self.Primary + ": it converts all")
	case !s.cfg.Credentials.Possible():
		return out, berth.Invalid("host certificates need " + conversionNeeds)
	}
	agents, err := s.allAgents(ctx)
	if err == nil {
		err = s.beginConversion(ctx)
	}
	if err != nil {
		return out, err
	}
	out = s.cfg.Credentials.Roster().Status()
	for _, id := range agents {
		if h, listed := s.cfg.Credentials.Roster().Named(id.Datacenter, id.Node); !listed || id.Server && !h.Server {
			out.Waiting = append(out.Waiting, id.Node+"."+id.Datacenter)
		}
	}
	if len(out.Waiting) > 0 {
		return out, nil
	}
	err = s.Edit(ctx, Edit{Enforce: true})
	return s.cfg.Credentials.Roster().Status(), err
}

const conversionNeeds = "berth 0.3.0 or later, a data_dir, an encrypt key that is verified in both directions, " +
	"and no tls.internal_rpc"

func (s *Server) beginConversion(ctx context.Context) error {
	s.editing.Lock()
	defer s.editing.Unlock()
	if s.cfg.Credentials.Roster() != nil {
		return nil
	}
	logged, err := s.loggedRoster()
	if err != nil {
		return err
	}
	r, err := hostcert.NewRoster(plain.Each(s.cfg.Directory.LAN.Keys(), base64.StdEncoding.EncodeToString))
	if r.Converting = true; err == nil && logged != nil { // of a restored snapshot
		err = r.Absorb(logged)
	}
	if err != nil {
		return err
	}
	s.log.Info("an operator has begun the conversion to host certificates")
	return s.commitRoster(ctx, r)
}

// Census lists the agents of one datacenter.
type Census struct {
	Primary   string
	Agents    []hostcert.Identity
	Down, Old []string // those that cannot fetch a certificate now
}

// Census lists the agents of this datacenter.
func (s *Server) Census() Census {
	out, met := Census{Primary: s.cfg.Self.Primary}, map[string]bool{}
	for _, m := range s.cfg.Directory.LAN.Members() {
		met[strings.ToLower(m.Name)] = true
		switch _, isServer := member.ParseServer(m); {
		case m.Status == berth.MemberLeft && isServer: // a client also leaves when it is shut down
		case m.Status != berth.MemberAlive:
			out.Down = append(out.Down, m.Name)
		case !membership.Understands(m.Tags["features"], membership.FeatureCerts):
			out.Old = append(out.Old, m.Name)
		default:
			out.Agents = append(out.Agents, hostcert.Identity{Node: m.Name, Datacenter: s.cfg.Self.Datacenter, Server: isServer})
		}
	}
	// Gossip forgets failed members when the servers restart, as they have just done for their upgrade.
	_, checks := s.cfg.State().Read().StateChecks(nil, berth.StatusAny)
	for _, c := range checks {
		if c.CheckID == berth.NodeHealthCheckID && !met[strings.ToLower(c.Node)] {
			out.Down = append(out.Down, c.Node)
		}
	}
	return out
}

// ServeCensus gives the primary datacenter the agents of this one.
func (s *Server) ServeCensus(w http.ResponseWriter, _ *http.Request) {
	rpc.WriteJSON(w, s.Census())
}

func (s *Server) censusOf(ctx context.Context, dc string) (out Census, err error) {
	if dc == s.cfg.Self.Datacenter {
		return s.Census(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, rosterEditTimeout)
	defer cancel()
	err = s.cfg.Router.InDatacenter(dc, func(call rpc.Call) error {
		body, err := call(ctx, http.MethodGet, PathCensus, nil)
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &out)
	})
	return out, err
}

// allAgents lists the agents of all datacenters. It fails if a conversion would lock one out.
func (s *Server) allAgents(ctx context.Context) (all []hostcert.Identity, err error) {
	logged, err := s.loggedRoster()
	if err != nil {
		return nil, err
	}
	for _, dc := range s.cfg.Directory.Datacenters() {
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
		case c.Primary != s.cfg.Self.Datacenter:
			why = "its servers need primary_datacenter: " + s.cfg.Self.Datacenter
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
