package userdata

import (
	"fmt"
	"net/url"
	"strings"

	"berth/internal/join/recovery"
	"berth/internal/text/plain"
)

// readAt has the API path of an object, which ends with the object's key.
var readAt = map[string]string{keys: "kv/", queries: "query/", externals: "catalog/node/", autopilot: "operator/autopilot/configuration"}

// guards are the conditions under which a change is still harmless when the report runs, which may be long after the comparison.
func (x row) guards(index uint64, other recovery.Baseline) string {
	all := []string{fmt.Sprint("unrepeated ", index)}
	writesKey := x.Kind == keys && x.difference != deleted // api skips a failed check-and-set
	if prefix := readAt[x.Kind]; prefix != "" && !writesKey {
		all = append(all, "unchanged "+plain.Shell(prefix+url.PathEscape(x.Key)))
		if x.isIn(other) {
			all = append(all, "found")
		}
	}
	return strings.Join(all, " && ")
}
