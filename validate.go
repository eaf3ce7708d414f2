package berth

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"
)

// The rules for definitions, which an agent checks. HTTP clients match on the texts.

// Limits of service and check definitions.
const (
	maxPort           = 65535
	maxWeight         = 65535
	maxMetaPairs      = 64
	maxMetaKeyBytes   = 128
	maxMetaValueBytes = 512
	maxOutputBytes    = 1 << 20
)

// Validate refuses a definition that cannot be registered, with its checks. Only SourceDocker may
// set metadata below MetaPrefix.
func (d *ServiceDefinition) Validate(source string) error {
	if d.Name == "" {
		return Invalid("Missing service name")
	}
	for _, text := range append([]string{d.Name, d.ID, d.Address}, d.Tags...) {
		if strings.ContainsRune(text, 0) || !utf8.ValidString(text) {
			return Invalid(fmt.Sprintf("Service name, ID, address and tags must be UTF-8 without zero bytes: %q", text))
		}
	}
	if isUnspecified(strings.Trim(d.Address, "[]")) {
		return Invalid("Invalid service address")
	}
	if err := d.Weights.validate(); err != nil {
		return Invalid("Invalid Weights: " + err.Error())
	}
	if err := validateMeta(d.Meta, source); err != nil {
		return Invalid("Invalid Service Meta: " + err.Error())
	}
	if err := validatePorts(d.Name, d.Port, d.TaggedAddresses); err != nil {
		return Invalid("Validation failed: " + err.Error())
	}
	if d.SocketPath != "" && (d.Address != "" || d.Port != 0) {
		return Invalid(fmt.Sprintf("Validation failed: service %q has a SocketPath and an Address or Port; use one or the other", d.Name))
	}
	if d.Kind != "" {
		return Invalid(fmt.Sprintf("Validation failed: service kind %q belongs to the service mesh, which is not supported; leave Kind empty", d.Kind))
	}
	for _, c := range d.AllChecks() {
		if !isStartStatus(c.Status) {
			return Invalid("Status for checks must 'passing', 'warning', 'critical'")
		}
		if err := c.validateTarget(); err != nil {
			return Invalid("Invalid check: " + err.Error())
		}
	}
	return nil
}

// Validate refuses the definition of a check that cannot be registered by itself.
func (d *CheckDefinition) Validate() error {
	if d.Name == "" {
		return Invalid("Missing check name")
	}
	if !isStartStatus(d.Status) {
		return Invalid("Bad check status")
	}
	if err := d.validateTarget(); err != nil {
		return Invalid("Invalid check: " + err.Error())
	}
	return nil
}

func isUnspecified(address string) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && ip.IsUnspecified()
}

// isStartStatus tells whether a check may start with a status; "" is critical.
func isStartStatus(s string) bool {
	return s == "" || s == StatusPassing || s == StatusWarning || s == StatusCritical
}

func (w *Weights) validate() error {
	switch {
	case w == nil:
		return nil
	case w.Passing < 1:
		return errors.New("Passing must be greater than 0")
	case w.Warning < 0:
		return errors.New("Warning must be greater or equal than 0")
	case w.Passing > maxWeight || w.Warning > maxWeight:
		return errors.New("DNS Weight must be between 0 and 65535")
	}
	return nil
}

func validatePorts(service string, port int, tagged map[string]ServiceAddress) error {
	if port < 0 || port > maxPort {
		return fmt.Errorf("port %d of service %q is not between 0 and %d", port, service, maxPort)
	}
	for tag, a := range tagged {
		if a.Port < 0 || a.Port > maxPort {
			return fmt.Errorf("port %d of tagged address %q of service %q is not between 0 and %d", a.Port, tag, service, maxPort)
		}
	}
	return nil
}

func validateMeta(meta map[string]string, source string) error {
	if len(meta) > maxMetaPairs {
		return fmt.Errorf("Node metadata cannot contain more than %d key/value pairs", maxMetaPairs)
	}
	for _, k := range slices.Sorted(maps.Keys(meta)) {
		if text := invalidMetaPair(k, meta[k], source); text != "" {
			return fmt.Errorf("Couldn't load metadata pair (%q, %q): %s", k, meta[k], text)
		}
	}
	return nil
}

// invalidMetaPair is Consul's text for what is wrong with a pair, or "".
func invalidMetaPair(key, value, source string) string {
	switch {
	case key == "":
		return "Key cannot be blank"
	case strings.ContainsFunc(key, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_')
	}):
		return "Key contains invalid characters"
	case len(key) > maxMetaKeyBytes:
		return fmt.Sprintf("Key is too long (limit: %d characters)", maxMetaKeyBytes)
	case strings.HasPrefix(key, "consul-"):
		return `Key prefix "consul-" is reserved for internal use`
	case source != SourceDocker && strings.HasPrefix(key, MetaPrefix):
		return fmt.Sprintf("Key prefix %q is reserved for internal use", MetaPrefix)
	case len(value) > maxMetaValueBytes:
		return fmt.Sprintf("Value is too long (limit: %d characters)", maxMetaValueBytes)
	}
	return ""
}

// validateTarget refuses members that contradict one another. A passive check has no target.
func (d *CheckDefinition) validateTarget() error {
	alias := d.AliasNode != "" || d.AliasService != ""
	run := d.CheckTarget
	run.TTL, run.AliasNode, run.AliasService = 0, "", ""
	timed := run.Kind() != "" // all other kinds run at an interval
	accepted, err := d.AcceptStatus.Parse()
	switch {
	case strings.ContainsRune(d.ID+d.Name, 0):
		return fmt.Errorf("ID %q or name %q contains a zero byte; take it out", d.ID, d.Name)
	case d.Passive:
		return nil
	case d.Interval > 0 && d.TTL > 0:
		return errors.New("Interval and TTL cannot both be specified")
	case timed && d.Interval <= 0:
		return errors.New("Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks")
	case alias && d.Interval > 0:
		return errors.New("Interval cannot be set for Alias checks")
	case alias && d.TTL > 0:
		return errors.New("TTL must be not be set for Alias checks")
	case !timed && !alias && d.TTL <= 0:
		return errors.New("TTL must be > 0 for TTL checks")
	case d.Kind() == CheckDocker && len(d.ScriptArgs) == 0:
		return errors.New("a Docker check needs ScriptArgs, the command to run in the container")
	case d.OutputMaxSize < 0:
		return errors.New("MaxOutputMaxSize must be positive")
	case d.OutputMaxSize > maxOutputBytes:
		return fmt.Errorf("OutputMaxSize is %d; use at most %d bytes", d.OutputMaxSize, maxOutputBytes)
	case d.FailuresBeforeWarning > d.FailuresBeforeCritical:
		return errors.New("FailuresBeforeWarning can't be higher than FailuresBeforeCritical")
	case d.Timeout < 0 || d.SuccessBeforePassing < 0 || d.FailuresBeforeWarning < 0 || d.FailuresBeforeCritical < 0 || d.DeregisterCriticalServiceAfter < 0:
		return errors.New("durations and thresholds cannot be negative")
	case err != nil:
		return fmt.Errorf("accept_status: %w", err)
	case len(accepted) > 0 && d.Kind() != CheckHTTP:
		return errors.New("accept_status is only for HTTP checks: remove it, or make this an HTTP check")
	}
	return nil
}
