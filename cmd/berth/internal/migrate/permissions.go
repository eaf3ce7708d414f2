package migrate

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// filtersSilently returns the version of a running agent that has ACLs and does not report when they
// have filtered a response, as Consul does since 1.11. It returns "" if there is none.
func filtersSilently(members []berth.Member) (version string) {
	for _, m := range members {
		build, _, _ := strings.Cut(m.Tags["build"], ":")
		var minor int
		_, err := fmt.Sscanf(build, "1.%d", &minor)
		if err == nil && minor < 11 && m.Status == berth.MemberAlive && m.Tags["acls"] != "0" {
			version = max(version, build) // the same one, whatever the order of the members
		}
	}
	return version
}

// checkPermissions asks such a Consul what the token may read. partial reports that it certainly
// lacks a permission.
func (c cluster) checkPermissions(ctx context.Context, cat *catalog) (warning string, partial bool) {
	if cat.silentVersion == "" {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if c.readsEverything(ctx) {
		return "", false
	}
	warning = "Consul " + cat.silentVersion + " does not report what ACLs hide, and "
	if resources := c.partlyReadable(ctx); len(resources) > 0 {
		return warning + "the token may read only some " + strings.Join(resources, " and ") + ": " +
			c.tokenRemedy(), true
	}
	return warning + "what a missing permission or a deny rule hides is not mirrored: " +
		"review the token's policies, or give -consul-token-file a management token", false
}

// readsEverything reports whether ACLs are off, or the token has only the management policy. Any
// other policy could have a deny rule, and a token may not read its own policies.
func (c cluster) readsEverything(ctx context.Context) bool {
	token, err := c.api.ACL().Tokens().Read(ctx, client.OwnToken)
	if err != nil {
		return client.HasStatus(err, http.StatusUnauthorized)
	}
	return len(token.Roles) == 0 && len(token.Policies) == 1 && token.Policies[0].ID == berth.ACLManagementID
}

// partlyReadable tries a name that only the empty prefix or the default policy would allow. It
// returns nothing if Consul does not respond to that.
func (c cluster) partlyReadable(ctx context.Context) (resources []string) {
	const anyName = "~any"
	granted, err := c.api.ACL().Authorize(ctx, []apitypes.ACLQuestion{
		{Resource: "node", Segment: anyName, Access: "read"}, {Resource: "service", Segment: anyName, Access: "read"},
	})
	if err != nil {
		return nil
	}
	for _, p := range granted {
		if !p.Allow {
			resources = append(resources, p.Resource+"s")
		}
	}
	return resources
}
