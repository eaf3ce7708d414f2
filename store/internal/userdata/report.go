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
	head := fmt.Sprintf("since=%d; marks=%s\napi GET %[2]s'?raw'; repeated=0${out%% *}", since, key)
	tail := fmt.Sprintf("\nif $failed; then exit 1; elif unrepeated %d; then api PUT %s %[1]d; fi", last, key)
	return slices.Concat([]string{head}, entries, []string{tail})
}

// report ends with the other side's new tokens.
func (s Server) report(r *state.Reader, changes []row, other recovery.Baseline) []string {
	var theirs []string
	for _, x := range other.Rows {
		if x.Kind == tokens && other.Since > 0 && !x.Predates(other.Since) {
			theirs = append(theirs, fmt.Sprintf("# token %q, new on the other side; if this side has revoked a copy of it:\n#   %s",
				cmp.Or(x.Name, x.Key), row{Row: x}.deletion()))
		}
	}
	slices.Sort(theirs)
	return append(plain.Each(changes, func(x row) string { return s.entry(r, x, other) }), theirs...)
}

// entry names a change, followed by the commands that repeat it. These are comments if they would undo a
// change of the other side, except that a revocation always stands.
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
	if x.difference == disputed || changedThere {
		return strings.Join(append([]string{"\n# " + title + ", which the other side has changed or deleted"}, commands...), "\n#   ")
	}
	guard := strings.Join(append(x.guards(index, other), s.linkGuards(r, x, other)...), " && ")
	return fmt.Sprintf("\nwhat=%s\nif %s; then\n%s || fail\nelse skip; fi", quote(title), guard, strings.Join(commands, " &&\n"))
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
