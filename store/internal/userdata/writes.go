package userdata

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"berth"
	"berth/internal/domains"
	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store/state"
)

// writes returns the commands that give the other side a row. For a policy, role or token it returns only the listing.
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
		return listing(rec.Policy)
	case roles:
		return listing(r.ACLRole(x.Key))
	case tokens:
		_, named := r.ACLToken(nil, x.Key, 0) // unlike the record, it names its policies and roles
		return listing(named)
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
	presumed := other.Rows == nil && x.Predates(other.Since)
	return presumed || other.Rows[x.id()].Hash != ""
}

// listing shows an ACL object in JSON, on one line.
func listing(object any) []string {
	text, _ := json.Marshal(object) // strings and numbers
	return []string{string(text)}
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
