package options

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/dropin/consulservice"
	"berth/internal/limits"
	"berth/internal/text/servicename"
)

func (l *loader) definitions() {
	services := l.serviceDefinitions()
	l.checkDefinitions(services)
	l.watchDefinitions()
	d := &l.Definitions
	d.Services = lastOfEach(d.Services, func(s berth.ServiceDefinition) string { return s.ID })
	d.Checks = lastOfEach(d.Checks, func(c berth.CheckDefinition) string { return cmp.Or(c.ID, c.Name) })
	if hasToken(d.Services, d.Checks) {
		l.warn("the token of services and checks is ignored: those of configuration files are registered whatever it allows")
	}
}

func hasToken(services []berth.ServiceDefinition, checks []berth.CheckDefinition) bool {
	inCheck := func(c *berth.CheckDefinition) bool { return c != nil && c.Token != "" }
	inService := func(s berth.ServiceDefinition) bool { return s.Token != "" || slices.ContainsFunc(s.Checks, inCheck) }
	return slices.ContainsFunc(services, inService) ||
		slices.ContainsFunc(checks, func(c berth.CheckDefinition) bool { return c.Token != "" })
}

// lastOfEach drops the definitions that a later one with the same ID replaces, as in Consul.
func lastOfEach[T any](all []T, id func(T) string) (kept []T) {
	seen := map[string]bool{}
	for _, def := range slices.Backward(all) {
		if key := servicename.Fold(id(def)); !seen[key] {
			seen[key], kept = true, append(kept, def)
		}
	}
	slices.Reverse(kept)
	return kept
}

// serviceDefinitions gives the IDs of the services.
func (l *loader) serviceDefinitions() map[string]bool {
	d := &l.Definitions
	ids, checks := map[string]bool{}, map[string]bool{}
	for i := range d.Services {
		s := &d.Services[i]
		if warning, err := consulservice.SetPort(&s.Port, s.Ports); err != nil {
			l.fail("services[%d] %q: %v", i, s.Name, err)
		} else if warning != "" {
			l.warn("services[%d] %q: %s", i, s.Name, warning)
		}
		if err := completeService(s); err != nil {
			l.fail("services[%d] %q: %v", i, s.Name, err)
			continue
		}
		if ids[servicename.Fold(s.ID)] {
			l.warn("services[%d] %q: another service has the ID %q, and the last one counts: give each its own id", i, s.Name, s.ID)
		}
		for _, why := range consulservice.Mistakes(s) {
			l.warn("services[%d] %q: %s", i, s.Name, why)
		}
		ids[servicename.Fold(s.ID)] = true
		l.noteLimit("services", i, cmp.Or(limits.Check(s), limits.CheckInstance(s.Tags, len(s.Checks))))
		for _, c := range s.Checks {
			l.noteCheckID(checks, c.ID, fmt.Sprintf("services[%d] %q", i, s.Name))
		}
	}
	for i, c := range d.Checks {
		if id := cmp.Or(c.ID, c.Name); checks[servicename.Fold(id)] {
			l.noteCheckID(checks, id, fmt.Sprintf("checks[%d]", i))
		}
	}
	return ids
}

// noteLimit warns of a definition above a limit. It is no error, because every release starts with such files.
func (l *loader) noteLimit(list string, i int, err error) {
	if err != nil {
		l.warn("%s[%d] is larger than the API accepts, so make it smaller: %v", list, i, err)
	}
}

// noteCheckID warns when two checks have the same ID. It is no error, because Consul accepts such files.
func (l *loader) noteCheckID(seen map[string]bool, id, where string) {
	if id != "" && seen[servicename.Fold(id)] {
		l.warn("%s: another check has the ID %q, and only one of them counts: give each its own id", where, id)
	}
	seen[servicename.Fold(id)] = true
}

func (l *loader) checkDefinitions(services map[string]bool) {
	ids := map[string]bool{}
	for i := range l.Definitions.Checks {
		c := &l.Definitions.Checks[i]
		c.Name = cmp.Or(c.Name, c.ID)
		consulservice.NormalizeTCP(c)
		err := completeCheck(c)
		if err == nil && c.Name == "" {
			err = fmt.Errorf("name is missing")
		}
		if err != nil {
			l.fail("checks[%d] %q: %v", i, c.Name, err)
			continue
		}
		id := cmp.Or(c.ID, c.Name)
		if ids[servicename.Fold(id)] {
			l.warn("checks[%d]: another check has the ID %q, and the last one counts: give each its own id", i, id)
		}
		ids[servicename.Fold(id)] = true
		l.noteLimit("checks", i, limits.Check(c))
		if why := consulservice.CheckMistake(c); why != "" {
			l.warn("checks[%d] %q: %s", i, c.Name, why)
		}
		if c.ServiceID != "" && !services[servicename.Fold(c.ServiceID)] {
			l.warn("checks[%d] %q: no service of the configuration has the ID %q: the check waits until one is registered", i, c.Name, c.ServiceID)
		}
	}
}

func (l *loader) watchDefinitions() {
	for i, m := range l.Definitions.WatchTexts {
		if t := fmt.Sprint(m["type"]); t == "connect_roots" || t == "connect_leaf" {
			l.warn("watches[%d] is ignored: type %s: there is no service mesh", i, t)
			continue
		}
		w, err := ParseWatch(m)
		if err != nil {
			l.fail("watches[%d]: %v", i, err)
			continue
		}
		l.Definitions.Watches = append(l.Definitions.Watches, w)
	}
}

// completeService checks a service of a configuration file and sets its ID.
func completeService(s *berth.ServiceDefinition) error {
	s.ID = cmp.Or(s.ID, s.Name)
	if s.Check != nil { // in a file, Consul numbers it after the others
		s.Check, s.Checks = nil, append(slices.Clip(s.Checks), s.Check)
	}
	if s.Kind == "typical" {
		s.Kind = ""
	}
	if slices.Contains(s.Checks, nil) {
		return fmt.Errorf("one of checks is null: remove it")
	}
	switch w := s.Weights; {
	case s.Name == "":
		return fmt.Errorf("name is missing")
	case s.Kind != "":
		return fmt.Errorf("kind %q belongs to the service mesh, which berth does not have: remove it", s.Kind)
	case s.Port < 0 || s.Port > 65535:
		return fmt.Errorf("port %d is not within 0 to 65535", s.Port)
	case s.Address == "0.0.0.0" || s.Address == "::":
		return fmt.Errorf("address %s is not one that others can reach", s.Address)
	case s.SocketPath != "" && (s.Port != 0 || s.Address != ""):
		return fmt.Errorf("socket_path excludes address and port")
	case w != nil && (w.Passing < 1 || w.Passing > 65535 || w.Warning < 0 || w.Warning > 65535):
		return fmt.Errorf("weights: passing must be within 1 to 65535, warning within 0 to 65535")
	}
	for i, c := range s.Checks {
		consulservice.NormalizeTCP(c)
		if c.TTL == 0 && (strings.HasPrefix(c.HTTP, "/") || c.TCP == berth.OwnPort) {
			c.Interval = cmp.Or(c.Interval, berth.Duration(10*time.Second)) // as in labels
		}
		if err := completeCheck(c); err != nil {
			return fmt.Errorf("checks[%d]: %w", i, err)
		}
	}
	return nil
}

// dropIgnored unsets the values that Consul accepts and does not use.
func dropIgnored(d *berth.CheckDefinition) {
	if d.Kind() == berth.CheckAlias {
		d.Interval = 0
	}
	d.Timeout = max(d.Timeout, 0)
	d.DeregisterCriticalServiceAfter = max(d.DeregisterCriticalServiceAfter, 0)
	d.SuccessBeforePassing = max(d.SuccessBeforePassing, 0)
	d.FailuresBeforeWarning = max(d.FailuresBeforeWarning, 0)
	d.FailuresBeforeCritical = max(d.FailuresBeforeCritical, 0)
}

// completeCheck checks a check of a configuration file. Its errors have the same text as those of Consul's agent, if there is one.
func completeCheck(d *berth.CheckDefinition) error {
	d.H2PingUseTLS = d.H2PingUseTLS && d.H2PING != ""
	kind := d.Kind()
	dropIgnored(d)
	interval, ttl := d.Interval.D(), d.TTL.D()
	switch d.Status {
	case "", berth.StatusPassing, berth.StatusWarning, berth.StatusCritical:
	default:
		return fmt.Errorf("status %q: use passing, warning or critical", d.Status)
	}
	switch {
	case interval < 0 || ttl < 0:
		return fmt.Errorf("a duration is negative")
	case interval > 0 && ttl > 0:
		//lint:ignore ST1005 as Consul says it
		return fmt.Errorf("Interval and TTL cannot both be specified")
	case kind == "":
		//lint:ignore ST1005 as Consul says it
		return fmt.Errorf("TTL must be > 0 for TTL checks; or give one of args, http, tcp, udp, grpc, h2ping, alias_service")
	case kind != berth.CheckAlias && kind != berth.CheckTTL && interval <= 0:
		//lint:ignore ST1005 as Consul says it
		return fmt.Errorf("Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or OSService checks")
	case kind == berth.CheckDocker && len(d.ScriptArgs) == 0:
		return fmt.Errorf("docker_container_id needs args: the command to run in the container")
	case d.OutputMaxSize < 0:
		return fmt.Errorf("output_max_size must be positive")
	case d.FailuresBeforeWarning > d.FailuresBeforeCritical && d.FailuresBeforeCritical > 0:
		return fmt.Errorf("failures_before_warning cannot be higher than failures_before_critical")
	}
	return nil
}
