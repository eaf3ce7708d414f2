// Package prepared evaluates prepared queries on a state: templates, filters, order and failover targets.
package prepared

import (
	"math/rand/v2"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/internal/setting"
	"berth/store/internal/reads"
	"berth/store/state"
)

// ErrNotFound is the answer for a name that no prepared query has.
var ErrNotFound = &berth.InvalidError{Status: http.StatusNotFound, Text: "Query not found"}

// nearWindow is how many instances are searched for one on the client's own node, which is then the first.
const nearWindow = 10

// Explain returns the query that a name runs, with its template filled in.
func Explain(r *state.Reader, idOrName string) (*berth.PreparedQuery, error) {
	q, re := r.QueryLookup(idOrName)
	if q == nil || setting.Is(q) {
		return nil, ErrNotFound
	}
	if q.Template.Type == "" {
		return q, nil
	}
	return renderTemplate(q, re, idOrName)
}

// renderTemplate fills a template in for a name.
func renderTemplate(q *berth.PreparedQuery, re *regexp.Regexp, name string) (*berth.PreparedQuery, error) {
	var match []string
	if re != nil {
		match = re.FindStringSubmatch(name)
	}
	value := func(place string, n int) string {
		switch {
		case place == "name.full":
			return name
		case place == "name.prefix":
			return q.Name
		case place == "name.suffix":
			return name[min(len(q.Name), len(name)):]
		case place == "match" && n < len(match):
			return match[n]
		}
		return ""
	}
	var bad error
	fill := func(text string) string {
		out, err := berth.ExpandTemplate(text, value)
		if err != nil {
			bad = berth.Rejected("prepared query template: " + err.Error())
		}
		return out
	}
	out := *q
	sv := &out.Service
	sv.Service, sv.Near = fill(sv.Service), fill(sv.Near)
	sv.Tags = fillAll(sv.Tags, fill, q.Template.RemoveEmptyTags)
	sv.Failover.Datacenters = fillAll(sv.Failover.Datacenters, fill, false)
	sv.NodeMeta, sv.ServiceMeta = fillMap(sv.NodeMeta, fill), fillMap(sv.ServiceMeta, fill)
	// The API has always accepted any text in these two, so one that is no template stays as it is.
	fillIfValid := func(text string) string {
		if out, err := berth.ExpandTemplate(text, value); err == nil {
			return out
		}
		return text
	}
	if len(sv.IgnoreCheckIDs) > 0 {
		sv.IgnoreCheckIDs = fillAll(sv.IgnoreCheckIDs, fillIfValid, false)
	}
	sv.Failover.Targets = slices.Clone(sv.Failover.Targets)
	for i, target := range sv.Failover.Targets {
		sv.Failover.Targets[i].Datacenter = fillIfValid(target.Datacenter)
	}
	return &out, bad
}

func fillAll(in []string, fill func(string) string, dropEmpty bool) []string {
	var out []string
	for _, t := range in {
		if t = fill(t); t != "" && t != "!" || !dropEmpty {
			out = append(out, t)
		}
	}
	return out
}

func fillMap(in map[string]string, fill func(string) string) map[string]string {
	if in == nil {
		return nil
	}
	out := make(map[string]string, len(in))
	for k, v := range in {
		out[k] = fill(v)
	}
	return out
}

// NearNode is the node by whose distance the answer is sorted; "": none.
func NearNode(r *state.Reader, q *berth.ServiceQuery, from berth.QuerySource) string {
	switch {
	case from.Near != "":
		return from.Near
	case q.Near == "_agent":
		return from.Agent
	case q.Near == "_ip":
		return nodeWith(r, from.IP)
	}
	return q.Near
}

// nodeWith is the name of the node with an address; "": none.
func nodeWith(r *state.Reader, ip netip.Addr) string {
	if !ip.IsValid() {
		return ""
	}
	_, nodes := r.Nodes(nil)
	for _, n := range nodes {
		if a, err := netip.ParseAddr(n.Address); err == nil && a.Unmap() == ip {
			return n.Name
		}
	}
	return ""
}

// Instances returns this datacenter's healthy instances that match, in random order, then sorted by distance from near.
func Instances(r *state.Reader, q *berth.ServiceQuery, near string) []*berth.HealthEntry {
	_, all := r.LookupService(nil, q.Service)
	return NearFirst(reads.StoredCoordinates(r), ShuffledMatches(q, all), near)
}

// ShuffledMatches returns the healthy instances that match, in random order.
func ShuffledMatches(q *berth.ServiceQuery, all []*berth.HealthEntry) []*berth.HealthEntry {
	out := reads.Filter(all, func(e *berth.HealthEntry) bool { return fits(q, e) })
	rand.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out
}

// NearFirst sorts instances by their distance from a node, and puts one on that node first.
func NearFirst(locate reads.Locator, out []*berth.HealthEntry, near string) []*berth.HealthEntry {
	out = reads.SortByDistance(locate, near, out, func(e *berth.HealthEntry) string { return e.Node.Name })
	for i := 1; i < min(len(out), nearWindow); i++ {
		if near != "" && out[i].Node.Name == near && out[0].Node.Name != near {
			e := out[i]
			out = slices.Insert(slices.Delete(out, i, i+1), 0, e)
			break
		}
	}
	return out
}

func fits(q *berth.ServiceQuery, e *berth.HealthEntry) bool {
	checks := reads.Filter(e.Checks, func(c *berth.Check) bool { return !slices.Contains(q.IgnoreCheckIDs, c.CheckID) })
	switch berth.WorstStatus(checks) {
	case berth.StatusCritical:
		return false
	case berth.StatusWarning:
		if q.OnlyPassing {
			return false
		}
	}
	for _, t := range q.Tags {
		name, not := strings.CutPrefix(t, "!")
		has := slices.ContainsFunc(e.Service.Tags, func(x string) bool { return strings.EqualFold(x, name) })
		if has == not {
			return false
		}
	}
	return reads.HasMeta(e.Service.Meta, q.ServiceMeta) && reads.HasMeta(e.Node.Meta, q.NodeMeta)
}

// FailoverTargets returns the nearest datacenters and then the named ones. byDistance begins with own, this one.
func FailoverTargets(f berth.QueryFailover, own string, byDistance func() []string) []string {
	var dcs []string
	if f.NearestN > 0 {
		others := byDistance()[1:]
		dcs = append(dcs, others[:min(f.NearestN, len(others))]...)
	}
	for _, dc := range f.Datacenters {
		if !slices.Contains(dcs, dc) && dc != own {
			dcs = append(dcs, dc)
		}
	}
	for _, t := range f.Targets {
		if t.Peer == "" && t.Datacenter != "" && !slices.Contains(dcs, t.Datacenter) {
			dcs = append(dcs, t.Datacenter)
		}
	}
	return dcs
}
