package userdata

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store/state"
)

// readAt has the API paths of an object, and then of those that its deletion would affect. Each ends with the object's key.
var readAt = map[string][]string{
	keys:       {"kv/"},
	tokens:     {"acl/token/"},
	joinTokens: {"acl/token/"},
	roles:      {"acl/role/", "acl/tokens?role="},
	policies:   {"acl/policy/", "acl/tokens?policy=", "acl/roles?policy="},
	queries:    {"query/"},
	externals:  {"catalog/node/"},
	autopilot:  {"operator/autopilot/configuration"},
}

// guards are the conditions under which a change is still harmless when the report runs, which may be long after the comparison.
func (x row) guards(index uint64, other recovery.Baseline) []string {
	all := []string{fmt.Sprint("unrepeated ", index)}
	for i, prefix := range readAt[x.Kind] {
		switch path := plain.Shell(prefix + url.PathEscape(x.Key)); {
		case x.revokes():
			return []string{fmt.Sprint("created ", path, " ", x.Created)}
		case x.Kind == keys && x.difference != deleted: // api skips a failed check-and-set
		case i == 0 && x.isIn(other):
			all = append(all, "unchanged "+path, "found")
		case i == 0 && (x.Kind == policies || x.Kind == roles):
			all = append(all, "! exists "+plain.Shell(prefix+"name/"+url.PathEscape(x.Name)))
		case i == 0, x.difference == deleted:
			all = append(all, "unchanged "+path)
		}
	}
	return all
}

// linkGuards require each policy and role of a token or role. A missing one may have denied something, and a namesake may allow more.
func (s Server) linkGuards(r *state.Reader, x row, other recovery.Baseline) (all []string) {
	var links []berth.ACLLink
	if t := x.rec.Token; t != nil {
		links = slices.Concat(t.Grants.Policies, t.Roles)
	} else if x.rec.Role != nil {
		links = x.rec.Role.Grants.Policies
	}
	for _, l := range links {
		switch to := s.classify(r, state.Record{Policy: r.ACLPolicy(l.ID), Role: r.ACLRole(l.ID)}); {
		case to.Kind == "": // this side has deleted it
		case to.foreign, strings.HasPrefix(to.Key, berth.ACLReservedIDs), to.isIn(other) && to.compare(other) == covered:
			all = append(all, "needs "+plain.Shell(readAt[to.Kind][0]+to.Key))
		default:
			all = append(all, "needs "+to.mark())
		}
	}
	return all
}

// mark is the path of the key that says that a report has written this version of a policy or role.
func (x row) mark() string { return fmt.Sprintf(`"$marks"/%s/%d`, plain.Shell(x.Key), x.Index) }
