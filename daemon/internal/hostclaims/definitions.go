package hostclaims

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/domains"
	"berth/internal/text/servicename"
)

// Definitions are the services of files and of the API that ask for host names. The agent has them.
type Definitions interface {
	ServicesToReview(names []string, all bool) []berth.ServiceDefinition
	ServicesWithID(id string) []*berth.ServiceInstance
	Grant(id string, meta map[string]string)
}

// Admit refuses a definition that would not get all its Hosts, so that the caller learns why.
func (a *Arbiter) Admit(def *berth.ServiceDefinition) error {
	if why := domains.WrongAddress(def.Address); why != "" {
		return berth.Invalid(why)
	}
	list, known := a.cfg.Domains()
	for _, host := range def.Hosts {
		if why := domains.Refusal(list, a.cfg.AllowHosts, host); known && why != "" {
			return berth.Invalid(host + ": " + why)
		}
		for _, s := range a.cfg.Catalog().Claimants(host + ".") {
			own := newClaim(host+".", def.Name)
			replaced := strings.EqualFold(s.Node, a.cfg.Node) && servicename.Fold(s.ID) == servicename.Fold(def.ID)
			shares := slices.Contains(claims(s.Name, s.Meta), own)
			if !replaced && !shares && !borrows(s, own) && !a.hasFreed(s, own.Name) {
				return berth.Invalid(host + ": " + takenBy(s.Name, s.Node))
			}
		}
	}
	return nil
}

// hasFreed reports whether a claimant is a definition of this agent that has given the name up. The catalog lags behind that.
func (a *Arbiter) hasFreed(s *berth.ServiceInstance, name string) bool {
	if !strings.EqualFold(s.Node, a.cfg.Node) || s.Meta[berth.MetaSource] == berth.SourceDocker {
		return false
	}
	return !slices.ContainsFunc(a.cfg.Definitions.ServicesWithID(s.ID), func(now *berth.ServiceInstance) bool {
		return slices.ContainsFunc(claims(now.Name, now.Meta), func(c claim) bool { return c.Name == name })
	})
}

func takenBy(service, node string) string {
	return fmt.Sprintf("the service %s on %s had this name first; remove it there, or choose another", service, node)
}

// definitions returns the agent's services with Hosts whose grants may change: a name depends only on its own claimants and
// on the domains. Their metadata claims the names that the domains allow.
func (a *Arbiter) definitions(containers map[claim]string) []berth.ServiceDefinition {
	names := a.changed.Drain()
	all := !a.settled.Swap(true) || len(names) == maxChanged
	for c := range containers {
		names = append(names, c.Name)
	}
	for c := range a.conflicts {
		names = append(names, c.Name)
	}
	defs := a.cfg.Definitions.ServicesToReview(names, all)
	if len(defs) == 0 {
		return nil
	}
	list, known := a.cfg.Domains()
	if !known {
		a.settled.Store(false)
	}
	for i := range defs {
		def := &defs[i]
		granted := strings.Fields(def.Meta[berth.MetaNames])
		def.Meta = map[string]string{}
		var names []string
		for _, host := range def.Hosts {
			why := domains.Refusal(list, a.cfg.AllowHosts, host)
			if why == "" || !known && slices.Contains(granted, host+".") {
				names = append(names, host+".")
			} else if known {
				refuse(def, host, why)
			}
		}
		def.Meta[berth.MetaNames] = strings.Join(names, " ")
	}
	return defs
}

// grant gives the services of definitions the names that no other service owns.
func (a *Arbiter) grant(defs []berth.ServiceDefinition) {
	for _, def := range defs {
		for _, host := range def.Hosts {
			if c := a.conflicts[newClaim(host+".", def.Name)]; c != nil && !c.Borrowed {
				refuse(&def, host, takenBy(c.Owner, c.OwnerNode))
			}
		}
		a.rewrite(&def)
		a.cfg.Definitions.Grant(def.ID, def.Meta)
	}
}

// refuse keeps the first reason, for `berth doctor`.
func refuse(def *berth.ServiceDefinition, host, why string) {
	const maxBytes = 512 // of a value in the metadata
	text := cmp.Or(def.Meta[domains.MetaRefused], host+": "+why)
	def.Meta[domains.MetaRefused] = strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}
