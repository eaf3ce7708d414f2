package hostinit

import (
	"slices"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/internal/join/enroll"
)

// FileName is the configuration file that init writes. It sorts last, so it overrides the
// package's berth.yaml, which stays as dpkg knows it.
const FileName = enroll.ConfigFile

// withMember sets what every host of a cluster has. key is "" with host certificates.
func (h *host) withMember(f conffile.Text, key, aclMode string, openDNS bool) conffile.Text {
	if !slices.Contains(h.set, "data_dir") {
		f = f.With("data_dir", DataDir)
	}
	acl := map[string]any{
		"enabled": aclMode != berth.ACLOff, "default_policy": "deny",
		"dry_run": aclMode == berth.ACLDryRun, "root_cli": true,
	}
	if aclMode == berth.ACLAllow {
		acl["default_policy"] = "allow"
	}
	if openDNS && restrictsDNS(h.cfg) {
		acl["dns"] = "all"
	}
	if key == "" {
		f = f.Without("encrypt")
	} else {
		f = f.With("encrypt", key)
	}
	// The members of the last run also name the servers that came after retry_join was written.
	return f.With("acl", acl).With("rejoin_after_leave", true)
}

// withRole makes the agent a server, with backups, or a client. A server that expects one starts a cluster.
func (h *host) withRole(f conffile.Text, server bool, expect int) conffile.Text {
	if h.cfg.Cluster.Bootstrap {
		f = f.With("bootstrap", false)
	}
	return h.withBackups(f.With("server", server).With("bootstrap_expect", expect), server)
}
