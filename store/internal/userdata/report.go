package userdata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store/state"
)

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

func (x row) deletion() string {
	return cmp.Or(map[string]string{
		tokens:      "berth acl token delete -accessor-id " + plain.Shell(x.Key),
		roles:       "berth acl role delete -id " + plain.Shell(x.Key),
		policies:    "berth acl policy delete -id " + plain.Shell(x.Key),
		keys:        "berth kv delete " + plain.Operand(x.Key),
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
