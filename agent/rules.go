package agent

import (
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/domains"
	"berth/internal/dropin/consulservice"
	"berth/internal/text/servicename"
)

// scriptsError is what Consul answers for script checks that are not enabled.
type scriptsError struct{ *berth.InvalidError }

func (e scriptsError) Is(target error) bool { return target == berth.ErrScriptsDisabled }
func (e scriptsError) Unwrap() error        { return e.InvalidError }

const (
	scriptsRemote = "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true"
	scriptsLocal  = "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or 'enable_local_script_checks' to true"
)

// minInterval is the shortest interval of a check; shorter ones are raised.
const minInterval = time.Second

// rules validate definitions and complete them, in copies.
type rules struct {
	cfg Config
	log *slog.Logger
}

// service also returns the checks in the definition.
func (r *rules) service(in *berth.ServiceDefinition, source string) (*wantedService, []wantedCheck, error) {
	def, all, ids := *in, in.AllChecks(), in.CheckIDs()
	def.Check, def.Checks = nil, make([]*berth.CheckDefinition, len(all))
	for i, c := range all {
		def.Checks[i] = fromSource(c, source)
	}
	def.Port, def.Ports = consulservice.Port(def.Port, def.Ports), nil
	if err := def.Validate(source); err != nil {
		return nil, nil, err
	}
	var err error
	if def.Hosts, err = domains.ParseHosts(&def); err != nil {
		return nil, nil, err
	}
	if def.ID == "" {
		def.ID = def.Name
	}
	checks := make([]wantedCheck, len(all))
	for i, c := range def.Checks {
		c.ServiceID = def.ID
		c.ID = ids[i]
		if c.Name == "" {
			c.Name = fmt.Sprintf("Service '%s' check", def.Name)
		}
		if err := r.complete(c, source); err != nil {
			return nil, nil, err
		}
		checks[i] = wantedCheck{def: c, bundled: true}
	}
	def.Checks = nil
	return &wantedService{def: &def, row: serviceRow(r.cfg.Node, &def)}, checks, nil
}

// check takes the definition of a check that comes by itself.
func (r *rules) check(in *berth.CheckDefinition, source string) (*wantedCheck, error) {
	def := fromSource(in, source)
	if err := def.Validate(); err != nil {
		return nil, err
	}
	if def.ID == "" {
		def.ID = def.Name
	}
	if err := r.complete(def, source); err != nil {
		return nil, err
	}
	return &wantedCheck{def: def}, nil
}

// fromSource copies a definition without the fields that the source may not set, and with one spelling of a boolean in TCP.
func fromSource(in *berth.CheckDefinition, source string) *berth.CheckDefinition {
	def := *in
	def.Until, def.By, def.Container = 0, "", ""
	consulservice.NormalizeTCP(&def)
	if source == berth.SourceAPI {
		def.Passive, def.Type, def.Output = false, "", ""
	}
	return &def
}

// complete refuses a check that this agent cannot run, and raises durations that are too short.
func (r *rules) complete(def *berth.CheckDefinition, source string) error {
	if id := servicename.Fold(def.ID); strings.HasPrefix(id, berth.ServiceMaintenancePrefix) || id == berth.NodeMaintenanceCheckID || strings.EqualFold(id, berth.NodeHealthCheckID) {
		return berth.Invalid(fmt.Sprintf("Invalid check: ID %q is reserved; choose another one", def.ID))
	}
	if def.Passive {
		return nil
	}
	switch kind := def.Kind(); {
	case kind == berth.CheckOSService:
		return berth.Invalid("Invalid check: OSService checks are for Windows services and not implemented on this platform; use another type of check")
	case kind == berth.CheckScript || kind == berth.CheckDocker:
		if err := r.allowScript(source); err != nil {
			return err
		}
	case kind == berth.CheckAlias && !isLocalAlias(r.cfg.Node, def) && r.cfg.Nodes == nil:
		return berth.Invalid(fmt.Sprintf("Invalid check: alias of node %q: this agent cannot look at other nodes", def.AliasNode))
	}
	r.raise("interval", def.ID, &def.Interval)
	r.raise("deregister_critical_service_after", def.ID, &def.DeregisterCriticalServiceAfter)
	return nil
}

func (r *rules) raise(option, check string, d *berth.Duration) {
	if *d > 0 && d.D() < minInterval {
		r.log.Warn("a duration of a check is too short and was raised", "check", check, "option", option, "given", d.String(), "raised_to", minInterval.String())
		*d = berth.Duration(minInterval)
	}
}

// allowScript tells whether a source may have commands run. The registrator has decided that for docker, by its own
// options.
func (r *rules) allowScript(source string) error {
	switch {
	case r.cfg.EnableScriptChecks, source == berth.SourceDocker:
		return nil
	case source == berth.SourceConfig && r.cfg.EnableLocalScriptChecks:
		return nil
	case source == berth.SourceAPI:
		return scriptsError{&berth.InvalidError{Status: 500, Text: scriptsRemote}}
	}
	return scriptsError{&berth.InvalidError{Status: 500, Text: scriptsLocal}}
}

// serviceRow is the row of a definition. Its address also gets the tags lan and wan with its family.
func serviceRow(node string, def *berth.ServiceDefinition) *berth.ServiceInstance {
	row := &berth.ServiceInstance{
		Node: node, ID: def.ID, Name: def.Name, Tags: slices.Clone(def.Tags), Address: def.Address,
		TaggedAddresses: maps.Clone(def.TaggedAddresses), Meta: maps.Clone(def.Meta), Port: def.Port,
		SocketPath: def.SocketPath, EnableTagOverride: def.EnableTagOverride,
		Weights: &berth.Weights{Passing: 1, Warning: 1},
	}
	if def.Weights != nil {
		w := *def.Weights
		row.Weights = &w
	}
	if def.Address == "" {
		return row
	}
	ip, err := netip.ParseAddr(def.Address)
	if err != nil { // a host name
		return row
	}
	if row.TaggedAddresses == nil {
		row.TaggedAddresses = map[string]berth.ServiceAddress{}
	}
	for _, tag := range []string{"lan_" + familyOf(ip), "wan_" + familyOf(ip)} {
		if _, ok := row.TaggedAddresses[tag]; !ok {
			row.TaggedAddresses[tag] = berth.ServiceAddress{Address: def.Address, Port: def.Port}
		}
	}
	return row
}

func familyOf(ip netip.Addr) string {
	if ip.Unmap().Is4() {
		return "ipv4"
	}
	return "ipv6"
}
