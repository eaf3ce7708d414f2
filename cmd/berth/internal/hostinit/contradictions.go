package hostinit

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"berth"
	"berth/internal/join/enroll"
	"berth/store/gossip"
)

// checkSettings refuses a configuration that contradicts the cluster, which init would override silently.
func (j *joiner) checkSettings(c enroll.Cluster, enters bool) error {
	const has = "the cluster has"
	errs := []error{
		j.host.checkDatacenter(j.datacenter, c.Datacenter),
		j.host.contradiction("primary_datacenter", c.PrimaryDatacenter, has),
		j.host.contradiction("domain", c.Domain, has),
	}
	if !enters { // a member may still have its first key or mode in a file
		return errors.Join(errs...)
	}
	key, source := j.host.cfg.UserSetting("encrypt")
	if raw, err := gossip.DecodeKey(key); err == nil && !slices.Contains(c.Keys, key) && !c.Ping.EncryptedWith(raw) {
		errs = append(errs, fmt.Errorf("%s sets encrypt to another key than the cluster's: remove that setting", source))
	}
	if j.server { // clients follow their servers' mode
		errs = append(errs, j.host.contradiction("acl.enabled", strconv.FormatBool(c.ACLMode != berth.ACLOff), has),
			j.host.contradiction("acl.dry_run", strconv.FormatBool(c.ACLMode == berth.ACLDryRun), has))
		if c.ACLMode == berth.ACLAllow || c.ACLMode == berth.ACLDeny {
			errs = append(errs, j.host.contradiction("acl.default_policy", c.ACLMode, has))
		}
	}
	return errors.Join(errs...)
}

// noteRole warns if a join makes a client of a host that the user has configured as a server. It is no refusal,
// because the package's file, which users edit, sets server on every host. Its lone server needs no warning.
func (j *joiner) noteRole() {
	value, source := j.host.cfg.UserSetting("server")
	expect, _ := j.host.cfg.UserSetting("bootstrap_expect")
	packaged := filepath.Base(source) == "berth.yaml" && expect == "1"
	if server, _ := strconv.ParseBool(value); server && !j.server && !packaged {
		j.host.say("Warning: %s sets server to true, but without -server this host joins as a client. "+
			"For a server, repeat the command with -server and a token that admits servers.", source)
	}
}
