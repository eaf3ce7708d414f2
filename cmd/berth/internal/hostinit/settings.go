package hostinit

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/join/enroll"
	"berth/store/gossip"
)

// FileName is the configuration file that init writes. It sorts last, so it overrides the
// package's berth.yaml, which stays as dpkg knows it.
const FileName = enroll.ConfigFile

// settings are the agent's configuration files as they were found.
type settings struct {
	sources options.Sources // of the agent
	confDir string          // where the files of init go
	inData  bool            // confDir is in the data directory, as for an agent that enrols itself
	cfg     *options.Config // with made-up values where an agent would refuse to start
	set     []string        // keys of cfg that differ from the defaults
	file    conffile.Text   // that init has written before; "": none
}

// readSources sets cfg and set.
func (s *settings) readSources() (err error) {
	if s.cfg, err = s.sources.Validate(); err != nil {
		return fmt.Errorf("the configuration has errors, correct them first: %w", err)
	}
	defaults, err := options.Validate(nil)
	if err != nil {
		return err
	}
	reload, restart := defaults.Changed(s.cfg)
	if s.set = slices.Concat(reload, restart); !slices.Contains(s.set, "data_dir") {
		s.cfg.Node.DataDir = DataDir
	}
	return nil
}

// load returns the configuration that the agent would have with this file of init.
func (s *settings) load(file conffile.Text) (*options.Config, error) {
	cfg, err := s.cfg.WithInitFile(string(file))
	if problems := new(config.Error); errors.As(err, &problems) {
		return nil, fmt.Errorf("the agent could not start with this configuration: %w", err)
	}
	return cfg, err
}

// withMember sets what every host of a cluster has. key is "" with host certificates.
func (s *settings) withMember(f conffile.Text, key, aclMode string, openDNS bool) conffile.Text {
	if !slices.Contains(s.set, "data_dir") {
		f = f.With("data_dir", DataDir)
	}
	acl := map[string]any{
		"enabled": aclMode != berth.ACLOff, "default_policy": "deny",
		"dry_run": aclMode == berth.ACLDryRun, "root_cli": true,
	}
	if aclMode == berth.ACLAllow {
		acl["default_policy"] = "allow"
	}
	if openDNS && restrictsDNS(s.cfg) {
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

// contradiction returns an error if the user has set a key to another value than init is about to write.
func (s *settings) contradiction(key, want, because string) error {
	value, source := s.cfg.UserSetting(key)
	if value == "" || strings.EqualFold(strings.Trim(value, "."), strings.Trim(want, ".")) {
		return nil
	}
	return fmt.Errorf("%s sets %s to %s, but %s %s: remove that setting", source, key, value, because, want)
}

// checkDatacenter refuses a setting that contradicts the datacenter that -datacenter has named, or else that of the token.
func (s *settings) checkDatacenter(named, ofToken string) error {
	if named != "" {
		return s.contradiction("datacenter", named, "-datacenter is")
	}
	err := s.contradiction("datacenter", ofToken, "the join token is of")
	if err == nil {
		return nil
	}
	name, _ := s.cfg.UserSetting("datacenter")
	flags := "-datacenter " + name
	if s.inData {
		flags = "-server -bootstrap-expect 1"
	}
	return fmt.Errorf("%w, or use a token from a server of %s. If this host is to be the first one there, add %s",
		err, name, flags)
}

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

// noteRole warns if a join makes a client of a former server, or of a host that the user has configured as one. It is no
// refusal, because the package's file, which users edit, sets server on every host. Its lone server needs no warning.
func (j *joiner) noteRole(c enroll.Cluster) {
	if c.NameOfServer && !j.server {
		j.host.say("Warning: %s was a server, but without -server it joins as a client, which has no vote. "+
			"To make it a server again, repeat the command with -server.", j.host.cfg.Node.Name)
		return
	}
	value, source := j.host.cfg.UserSetting("server")
	expect, _ := j.host.cfg.UserSetting("bootstrap_expect")
	packaged := filepath.Base(source) == "berth.yaml" && expect == "1"
	if server, _ := strconv.ParseBool(value); server && !j.server && !packaged {
		j.host.say("Warning: %s sets server to true, but without -server this host joins as a client. "+
			"For a server, repeat the command with -server and a token that admits servers.", source)
	}
}
