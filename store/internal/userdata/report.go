package userdata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store/state"
)

// report ends with the other side's new tokens. An earlier report may have given both sides one that was then revoked here.
func (s Server) report(r *state.Reader, changes []change, other recovery.Baseline) []string {
	var theirs []string
	for _, x := range other.Rows {
		if x.Kind != tokens || other.Since == 0 || x.Predates(other.Since) {
			continue
		}
		if _, own := r.ACLToken(nil, x.Key, 0); own == nil {
			theirs = append(theirs, fmt.Sprintf("# token %q, which only the other side has; if this side has revoked it:\n#   %s",
				x.Name, row{Row: x}.deletion()))
		}
	}
	slices.Sort(theirs)
	return append(plain.Each(changes, func(c change) string { return s.entry(r, c, other) }), theirs...)
}

// entry names a change in a comment, followed by the commands that repeat it. These are comments too if they would undo a
// change of the other side, except that a revocation always stands.
func (s Server) entry(r *state.Reader, c change, other recovery.Baseline) string {
	title := fmt.Sprintf("# %s %q", plain.Line(recovery.Singular(c.what())), cmp.Or(c.Name, c.Key))
	commands := []string{c.deletion()}
	if c.difference != deleted {
		commands = s.writes(r, c.row, other)
	}
	if c.difference == disputed || c.difference == deleted && c.Index > other.Since && c.Kind != tokens && other.Rows != nil {
		return strings.Join(append([]string{title + ", which the other side has changed or deleted"}, commands...), "\n#   ")
	}
	return strings.Join(append([]string{title}, commands...), "\n")
}

// deletion spares a key that is written again before the report runs.
func (x row) deletion() string {
	if x.Kind == keys && (strings.HasPrefix(x.Key, "/") || !plain.Printable(x.Key)) { // berth kv or sh would change the name
		return "api DELETE " + plain.Shell(fmt.Sprintf("kv/%s?cas=%d", url.PathEscape(x.Key), x.Index))
	}
	return cmp.Or(map[string]string{
		tokens:      "berth acl token delete -accessor-id " + plain.Shell(x.Key),
		joinTokens:  "berth join-token revoke " + plain.Shell(x.Key),
		roles:       "berth acl role delete -id " + plain.Shell(x.Key),
		policies:    "berth acl policy delete -id " + plain.Shell(x.Key),
		keys:        fmt.Sprintf("berth kv delete -cas -modify-index %d %s", x.Index, plain.Operand(x.Key)),
		domainNames: "berth domain remove " + plain.Operand(x.Name),
		failovers:   "berth failover -remove " + plain.Operand(x.Name),
		queries:     "api DELETE " + plain.Shell("query/"+x.Key),
		externals:   put("catalog/deregister", map[string]string{"Node": x.Key}),
	}[x.Kind], "# The other side has not named its data, so compare it with "+recovery.SnapshotFile+".")
}

func put(path string, body any) string { return request("PUT", path, body) }

func request(method, path string, body any) string {
	text, _ := json.Marshal(body) // the API's own types
	// plain.Shell would turn a body with a backslash into octal, which nobody can review.
	return fmt.Sprintf("api %s %s '%s'", method, plain.Shell(path), strings.ReplaceAll(string(text), "'", `'\''`))
}
