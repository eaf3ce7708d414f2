package sim

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// item is data of a user, which one host deletes or creates during a fork.
type item struct {
	name, body     string
	create, path   string // in the API
	command        string // with the name, it repeats the deletion; "": the join does
	tried, deleted bool
}

// deletions has the items of each host.
type deletions map[*host][]*item

func (s scene) newItems() []*item {
	id := fmt.Sprintf("%08x-0000-4000-8000-000000000000", s.rnd.Uint32())
	domain := "d" + id[:8] + ".example.com"
	return []*item{
		{name: id, create: "/v1/acl/token", path: "/v1/acl/token/" + id,
			body: fmt.Sprintf(`{"AccessorID": %q, "Local": true, "Policies": [{"ID": %q}]}`, id, berth.ACLManagementID)},
		{name: id + "/k", create: "/v1/kv/" + id + "/k", path: "/v1/kv/" + id + "?recurse",
			command: "berth kv delete "},
		{name: domain, create: "/v1/domain/" + domain, body: "{}", path: "/v1/domain/" + domain,
			command: "berth domain remove "},
	}
}

// planDeletions creates items that all sides of the coming fork will have.
func (s scene) planDeletions() deletions {
	all := deletions{}
	for _, h := range s.dc.members {
		for _, x := range s.newItems() {
			if _, err := h.call(s.t.Context(), http.MethodPut, x.create, x.body); err == nil {
				all[h] = append(all[h], x)
			}
		}
	}
	s.saveSnapshot(s.dc)
	s.sleep(2 * time.Second) // the followers learn of the commits
	return all
}

// deleteEverywhere has each server delete its items and create others, if its side has a leader.
func (s scene) deleteEverywhere(all deletions) {
	for _, h := range those(s.dc.servers(), func(h *host) bool { return h.Running() && h.Leader() != "" }) {
		for _, x := range all[h] {
			_, err := h.call(s.t.Context(), http.MethodDelete, x.path, "")
			x.tried, x.deleted = true, err == nil
		}
		for _, x := range s.newItems() {
			_, _ = h.call(s.t.Context(), http.MethodPut, x.create, x.body) // in no case is it deleted
			all[h] = append(all[h], x)
		}
	}
}

// accountFor checks that a server that gives way repeats its deletions, and none that nobody has made.
func (s scene) accountFor(all deletions, h *host, since uint64, found recovery.Salvage) {
	report := strings.Join(found.Report, "\n") + "\n"
	report = regexp.MustCompile(`-cas -modify-index \d+ `).ReplaceAllString(report, "")
	planned, err := store.ReadBackup(s.dc.backup.archive)
	testutil.NoError(s.t, err)
	shared := since >= planned.Index // not with a new cluster, or a server that lagged
	for owner, items := range all {
		for _, x := range items {
			named := strings.Contains(report, "\n"+x.command+x.name+" || fail\n")
			if x.command == "" {
				named = slices.ContainsFunc(found.Revoked, func(t recovery.Row) bool { return t.Key == x.name })
			}
			switch {
			case shared && owner == h && x.deleted && !named:
				s.t.Errorf("%s saves %v, and its report lacks %s%s:\n%s", h, found.Writes, x.command, x.name, report)
			case named && !x.tried:
				s.t.Errorf("nobody has deleted %s, but %s reports:\n%s", x.name, h, report)
			}
		}
	}
}
