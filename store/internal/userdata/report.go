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

// frame gives the entries the variables of their guards. A deletion leaves no lasting trace, so a key tells the reports of a
// side's other servers up to which index they must bring nothing back.
func frame(entries []string, cluster string, since, last uint64) []string {
	key := plain.Shell("kv/berth-repeated-1/" + url.PathEscape(cluster))
	return slices.Concat([]string{fmt.Sprintf("since=%d; mark=%s", since, key)}, entries, []string{fmt.Sprint("\nfinish ", last)})
}

// entry names a change, followed by the commands that repeat it. These are comments if they would undo a change of the
// other side. They are also comments for ACLs, where one change can widen the permissions of other tokens.
func (s Server) entry(r *state.Reader, x row, other recovery.Baseline) string {
	if x.Kind == "" || x.Kind == deletions {
		return fmt.Sprintf("# deletion of %s: compare with %s", plain.Line(cmp.Or(x.Key, "an unnamed object")), recovery.SnapshotFile)
	}
	title := fmt.Sprintf("%s %q", plain.Line(recovery.Singular(x.what())), cmp.Or(x.Name, x.Key))
	commands, index := []string{x.deletion()}, r.Index()
	if x.difference != deleted {
		commands, index = s.writes(r, x, other), x.Index
	}
	restored := x.Kind == keys && r.KVDeleted(x.Key, false) <= other.Since // this side has deleted no such key since
	changedThere := x.difference == deleted && !x.revokes() && (x.Index > other.Since || restored)
	switch {
	case x.difference == disputed, changedThere:
		title += ", which the other side has changed or deleted"
	case x.revokes():
		title += ", which is still valid only if the command that wrote this file has said so"
	case slices.Contains([]string{policies, roles, tokens, joinTokens}, x.Kind):
		title += ", which this file only lists"
	default:
		guard := x.guards(index, other)
		return fmt.Sprintf("\nwhat=%s\nif %s; then\n%s || fail\nelse skip; fi", quote(title), guard, strings.Join(commands, " &&\n"))
	}
	return strings.Join(append([]string{"\n# " + title}, commands...), "\n#   ")
}

func (x row) deletion() string {
	if x.Kind == keys && (strings.HasPrefix(x.Key, "/") || !plain.Printable(x.Key)) { // berth kv or sh would change the name
		return fmt.Sprintf("api DELETE 'kv/%s?cas=%d'", url.PathEscape(x.Key), x.Index)
	}
	return map[string]string{
		tokens:      "berth acl token delete -accessor-id " + plain.Shell(x.Key),
		joinTokens:  "berth join-token revoke " + plain.Shell(x.Key),
		roles:       "berth acl role delete -id " + plain.Shell(x.Key),
		policies:    "berth acl policy delete -id " + plain.Shell(x.Key),
		keys:        fmt.Sprintf("berth kv delete -cas -modify-index %d %s", x.Index, plain.Operand(x.Key)),
		domainNames: "berth domain remove " + plain.Operand(x.Name),
		failovers:   "berth failover -remove " + plain.Operand(x.Name),
		queries:     "api DELETE " + plain.Shell("query/"+x.Key),
		externals:   request("PUT", "catalog/deregister", map[string]string{"Node": x.Key}),
	}[x.Kind]
}

func request(method, path string, body any) string {
	text, _ := json.Marshal(body) // the API's own types
	return fmt.Sprintf("api %s %s %s", method, plain.Shell(path), quote(string(text)))
}

// quote takes one line. plain.Shell would turn one with a backslash into octal, which nobody can review.
func quote(line string) string { return "'" + strings.ReplaceAll(line, "'", `'\''`) + "'" }
