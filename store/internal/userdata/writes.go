package userdata

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/domains"
	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store/state"
)

// writes returns the commands that give the other side a row.
func (s Server) writes(r *state.Reader, x row, other recovery.Baseline) []string {
	method, id, cas := "POST", "", uint64(0) // the servers choose the ID of a new object
	if x.isIn(other) {
		method, id, cas = "PUT", "/"+x.Key, other.Rows[x.id()].Index
	}
	switch rec := x.rec; x.Kind {
	case keys:
		value := quote(string(rec.KV.Value))
		if !plain.Printable(value) {
			value = base64.StdEncoding.EncodeToString(rec.KV.Value) + " 'base64 -d'"
		}
		return []string{fmt.Sprintf("api PUT 'kv/%s?cas=%d&flags=%d' %s", url.PathEscape(x.Key), cas, rec.KV.Flags, value)}
	case policies:
		p := *rec.Policy
		p.ID = ""
		return []string{request("PUT", "acl/policy"+id, p), "api PUT " + x.mark()}
	case roles:
		role := apitypes.ACLRole{Name: x.Name, Description: rec.Role.Description, ACLGrants: s.grants(r, rec.Role.Grants, other)}
		return []string{request("PUT", "acl/role"+id, role), "api PUT " + x.mark()}
	case tokens:
		return []string{request("PUT", "acl/token"+id, s.token(r, rec.Token, other))}
	case domainNames:
		flags := "-proxy-labels=false "
		if d := domains.FromQuery(rec.Query); d.ProxyLabels {
			flags = fmt.Sprintf("-proxy-labels -proof=%t ", d.Proof)
		}
		return []string{"berth domain add " + flags + plain.Operand(x.Name)}
	case failovers:
		targets := plain.Each(rec.Query.Service.Failover.Datacenters, plain.Shell)
		return []string{"berth failover " + plain.Operand(x.Name) + " " + strings.Join(targets, " ")}
	case queries:
		q := *rec.Query
		q.ID = ""
		return []string{request(method, "query"+id, q)}
	case externals:
		return append([]string{x.deletion()}, registrations(r, rec.Node)...)
	case autopilot:
		return []string{request("PUT", "operator/autopilot/configuration", rec.Autopilot)}
	}
	return nil
}

// isIn reports whether the other side has this object under the same ID.
func (x row) isIn(other recovery.Baseline) bool {
	listed := other.Rows[x.id()].Hash != "" && !x.reusesAccessor(other)
	return listed || strings.HasPrefix(x.Key, berth.ACLReservedIDs) || other.Rows == nil && x.Predates(other.Since)
}

// link goes by the name for an object that the report creates, since it gets another ID.
func (s Server) link(r *state.Reader, rec state.Record, other recovery.Baseline) []berth.ACLLink {
	switch x := s.classify(r, rec); {
	case x.Kind == "":
	case x.foreign || x.isIn(other):
		return []berth.ACLLink{{ID: x.Key}}
	default:
		return []berth.ACLLink{{Name: x.Name}}
	}
	return nil
}

func (s Server) grants(r *state.Reader, g berth.ACLGrants, other recovery.Baseline) apitypes.ACLGrants {
	out := apitypes.ACLGrants{ServiceIdentities: g.Services, NodeIdentities: g.Nodes}
	for _, l := range g.Policies {
		out.Policies = append(out.Policies, s.link(r, state.Record{Policy: r.ACLPolicy(l.ID)}, other)...)
	}
	for _, t := range g.Templates {
		out.TemplatedPolicies = append(out.TemplatedPolicies, apitypes.ACLTemplatedPolicy{
			TemplateName: t.TemplateName, TemplateVariables: &apitypes.ACLTemplateVariables{Name: t.Name}, Datacenters: t.Datacenters,
		})
	}
	return out
}

func (s Server) token(r *state.Reader, t *berth.ACLToken, other recovery.Baseline) apitypes.ACLToken {
	out := apitypes.ACLToken{
		AccessorID: t.AccessorID, SecretID: t.SecretID, Description: t.Description, Local: t.Local, ACLGrants: s.grants(r, t.Grants, other),
	}
	for _, l := range t.Roles {
		out.Roles = append(out.Roles, s.link(r, state.Record{Role: r.ACLRole(l.ID)}, other)...)
	}
	if t.Expires != 0 {
		out.ExpirationTime = new(time.Unix(0, t.Expires).UTC())
	}
	return out
}

func registrations(r *state.Reader, n *berth.Node) (commands []string) {
	body := berth.Registration{ID: n.ID, Node: n.Name, Address: n.Address, TaggedAddresses: n.TaggedAddresses, NodeMeta: n.Meta}
	_, on := r.NodeServices(nil, n.Name)
	for _, body.Service = range on.Services {
		commands = append(commands, request("PUT", "catalog/register", body))
	}
	body.Service = nil
	_, body.Checks = r.NodeChecks(nil, n.Name)
	return append(commands, request("PUT", "catalog/register", body))
}
