package labels

import (
	"fmt"
	"net/netip"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"berth/internal/domains"
	"berth/internal/text/spelling"
)

// controlKey is a key that steers the registration. All other keys are metadata, except those that
// begin with CHECK_ or META_.
//
// As a label each of them counts. Programs have variables of the same names, though: a variable only counts when its
// value makes sense for the key, and never in the profile registrator unless legacy is set.
type controlKey struct {
	legacy bool                                        // gliderlabs/registrator had the key: any variable counts
	valid  func(value string, networks []Network) bool // of a variable; nil: no variable counts
	whole  bool                                        // it is about the container, and takes no port
}

var controlKeys = map[string]controlKey{
	"name": {legacy: true}, "id": {legacy: true}, "tags": {legacy: true}, "ignore": {legacy: true},
	"ip": {valid: isAddress}, "address": {valid: isAddress}, "network": {valid: isNetwork},
	"address_mode":   {valid: oneOf(addressPublished, addressInternal, addressAuto)},
	"address_family": {valid: oneOf(familyIPv4, familyIPv6, familyDual, familyPreferIPv6)},
	"internal":       {valid: isBool}, "port": {}, "ports": {whole: true},
	"portless": {valid: isBool, whole: true}, "force_register": {valid: isBool, whole: true},
	"weight": {valid: isWeight}, "weight_warning": {valid: isWeight}, "ttl": {valid: isDuration}, "enable_tag_override": {valid: isBool},
	"hosts": {valid: isHosts}, "oneoff": {valid: isBool, whole: true}, "dns_hold": {valid: isBool},
	"dns_backup": {valid: isBool}, "dns_prefer": {valid: oneOf("host")}, "dns_limit": {valid: isWeight},
	"drain": {valid: isDuration, whole: true}, "deregister_on_stop": {valid: isBool, whole: true},
	"deregister": {valid: oneOf(DeregisterAlways, DeregisterOnSuccess, DeregisterNever), whole: true},
}

func oneOf(words ...string) func(string, []Network) bool {
	return func(v string, _ []Network) bool { return slices.Contains(words, v) }
}

func isBool(v string, _ []Network) bool { _, ok := spelling.YesNo(v); return ok }

func isDuration(v string, _ []Network) bool { _, err := parseDuration(v); return err == nil }

func isNetwork(v string, networks []Network) bool { _, ok := pickNetwork(networks, v); return ok }

func isHosts(v string, _ []Network) bool {
	return !slices.ContainsFunc(splitList(v), func(host string) bool {
		return !strings.Contains(host, ".") || !domains.IsHost(strings.ToLower(strings.TrimSpace(host)))
	})
}

func isWeight(v string, _ []Network) bool {
	n, err := strconv.Atoi(v)
	return err == nil && n >= 0 && n <= 65535
}

func isAddress(v string, _ []Network) bool {
	_, err := netip.ParseAddr(v)
	return err == nil || v == "host" || strings.HasPrefix(v, "iface:") || strings.HasPrefix(v, "network:")
}

// checkKeys has the keys of checks; the value tells whether gliderlabs/registrator had the key.
var checkKeys = map[string]bool{
	"check_http": true, "check_https": true, "check_http_method": true, "check_https_method": true, "check_tcp": true,
	"check_grpc": true, "check_grpc_use_tls": true, "check_tls_skip_verify": true, "check_script": true, "check_cmd": true,
	"check_ttl": true, "check_interval": true, "check_timeout": true, "check_initial_status": true,
	"check_deregister_after": true,

	"check_udp": false, "check_docker": false, "check_docker_script": false, "check_ttl_from": false, "check_body": false,
	"check_header": false, "check_disable_redirects": false, "check_tls_server_name": false, "check_shell": false,
	"check_docker_shell": false, "check_docker_health": false, "check_name": false, "check_notes": false,
	"check_success_before_passing": false, "check_failures_before_critical": false, "check_failures_before_warning": false,
	"check_accept_status": false,
}

// checkTypes are the keys that choose a check's type. Of several the first counts, as in gliderlabs/registrator.
var checkTypes = []string{"http", "https", "cmd", "script", "ttl", "tcp", "grpc", "udp", "docker", "docker_script"}

func isCheckType(field string) bool {
	_, key, ok := splitCheck(field)
	return ok && slices.Contains(checkTypes, key)
}

// checkPrefix begins the keys of a port's nth check.
func checkPrefix(n int) string {
	if n > 1 {
		return "check_" + strconv.Itoa(n) + "_"
	}
	return "check_"
}

// splitCheck splits check_http and check_2_http into the number of the check and the rest.
func splitCheck(field string) (n int, key string, ok bool) {
	key, ok = strings.CutPrefix(field, "check_")
	n = 1
	if len(key) > 2 && key[0] >= '2' && key[0] <= '0'+lastCheckIndex && key[1] == '_' {
		n, key = int(key[0]-'0'), key[2:]
	}
	if ok {
		_, ok = checkKeys["check_"+key]
	}
	return n, key, ok
}

func isAnyCheckKey(field string) bool { _, _, ok := splitCheck(field); return ok }

// Limits on the settings of one container.
const (
	maxKeys       = 256
	maxValueBytes = 4 << 10
	maxKeysBytes  = 64 << 10
)

// setting is one label or variable.
type setting struct {
	scope scope
	name  string // as written
	field string // the key: name without prefix and scope, in lower case
	value string
	label bool

	secret bool // a variable that looks like a secret
	read   bool // a check has asked for it
}

// forBerth reports whether the setting cannot be a variable of the container's own program.
func (s *setting) forBerth() bool { return s.label || !s.scope.general() }

func (s *setting) from() string {
	if s.label {
		return "label " + s.name
	}
	return "env " + s.name
}

// settings are all settings of a container, the most specific first. Of two that are equally specific the label comes
// before the variable.
type settings struct {
	byField  map[string][]setting
	fields   []string // sorted
	compat   bool     // the rules of gliderlabs/registrator apply
	networks []Network
	lost     []setting // NAME and IGNORE keys above a limit

	passedOver map[string]bool // names of the variables that Options.StrictEnv leaves to the program
	exported   map[string]bool // names of the variables that have become metadata

	dropped     []string // what has no effect, and why
	hints       []string // what is probably not as meant
	misspelt    []string // those of hints that are about a key
	meantNames  []string // the values of those that are meant to be a name
	ineffective []string // see unusable
	noted       map[string]bool
	reported    map[string]bool       // by setting.from
	faults      map[string]string     // why a setting is a mistake, likewise
	suggestions map[string]suggestion // likewise
}

// readSettings collects the keys of c.
func readSettings(c *Container, compat bool, networks []Network) *settings {
	s := &settings{byField: map[string][]setting{}, compat: compat, networks: networks,
		noted: map[string]bool{}, reported: map[string]bool{}, exported: map[string]bool{},
		faults: map[string]string{}, suggestions: map[string]suggestion{}}
	parse := parseKey
	if compat {
		parse = parseKeyCompat
	}
	var all []setting
	add := func(name, value string, label bool) {
		sc, field, ok := parse(name)
		if !ok || sc.lo < 0 {
			return
		}
		if !compat {
			value = unquoteValue(field, value)
		}
		st := setting{scope: sc, name: name, field: field, value: value, label: label}
		if _, bad := badPort(name); bad && label && !compat {
			return // see reportBadPort
		}
		all = append(all, st)
	}
	names := make([]string, 0, len(c.Labels))
	for k := range c.Labels {
		if strings.HasPrefix(k, KeyPrefix) {
			names = append(names, k)
		}
	}
	sort.Strings(names) // labels have no order of their own
	for _, k := range names {
		add(k, c.Labels[k], true)
	}
	for i := len(c.Env) - 1; i >= 0; i-- { // the last one of the same name wins
		if k, v, ok := strings.Cut(c.Env[i], "="); ok && strings.HasPrefix(k, KeyPrefix) {
			add(k, v, false)
		}
	}
	s.admit(all)
	for f, list := range s.byField {
		sort.SliceStable(list, func(i, j int) bool { return list[i].scope.rank() > list[j].scope.rank() })
		s.fields = append(s.fields, f)
	}
	sort.Strings(s.fields)
	return s
}

// yesNo reads a value that is true or false; ok is false for any other.
func (s *settings) yesNo(field, value string) (yes, ok bool) {
	yes, ok = spelling.YesNo(value)
	if !ok && value != "" {
		s.reject(field, value, "want true or false")
	}
	return yes, ok
}

// find returns the setting of field that decides for port p, or nil. Its value may be empty: that takes back what a less
// specific setting says.
func (s *settings) find(p Port, field string) *setting {
	list := s.byField[field]
	for i := range list {
		if list[i].scope.covers(p) && s.applies(&list[i]) {
			return &list[i]
		}
	}
	return nil
}

// value returns the value that decides for port p; "" without one.
func (s *settings) value(p Port, field string) string {
	if st := s.find(p, field); st != nil {
		return st.value
	}
	return ""
}

// findFirst returns the setting among fields of the same meaning: the most specific one, then that of the first field.
func (s *settings) findFirst(p Port, fields ...string) (best *setting) {
	for _, f := range fields {
		if st := s.find(p, f); st != nil && st.value != "" && (best == nil || st.scope.rank() > best.scope.rank()) {
			best = st
		}
	}
	return best
}

// firstOf returns the value of findFirst; "" without one.
func (s *settings) firstOf(p Port, fields ...string) string {
	if st := s.findFirst(p, fields...); st != nil {
		return st.value
	}
	return ""
}

// general returns the value that is set for the container as a whole.
func (s *settings) general(field string) string {
	list := s.byField[field]
	for i := range list {
		if list[i].scope.general() && s.applies(&list[i]) {
			return list[i].value
		}
	}
	return ""
}

// has reports whether field is set for sc. For the container as a whole, any scope counts.
func (s *settings) has(sc scope, field string) bool {
	return slices.ContainsFunc(s.byField[field], func(st setting) bool { return sc.general() || st.scope == sc })
}

// hasCheck reports whether a check's type is set for sc.
func (s *settings) hasCheck(sc scope) bool {
	return slices.ContainsFunc(checkTypes, func(key string) bool {
		return s.has(sc, "check_"+key) || s.general("check_"+key) != ""
	})
}

// checkType returns the setting that chooses the type of p's nth check, or nil.
func (s *settings) checkType(p Port, n int) *setting {
	for _, key := range checkTypes {
		if st := s.find(p, checkPrefix(n)+key); st != nil && strings.TrimSpace(st.value) != "" {
			if yes, known := spelling.YesNo(st.value); yes || !known || s.compat {
				return st
			}
		}
	}
	return nil
}

// mention reports whether a value has text in it.
func (s *settings) mention(text string) bool {
	return slices.ContainsFunc(s.fields, func(field string) bool {
		return slices.ContainsFunc(s.byField[field], func(st setting) bool { return strings.Contains(st.value, text) })
	})
}

// hasPrefix reports whether there is a field that begins with prefix.
func (s *settings) hasPrefix(prefix string) bool {
	return slices.ContainsFunc(s.fields, func(f string) bool { return strings.HasPrefix(f, prefix) })
}

// isControl reports whether st steers the registration; else it is metadata.
func (s *settings) isControl(st *setting) bool {
	_, control := controlKeys[st.field]
	return (control || strings.HasPrefix(st.field, "check_") || strings.HasPrefix(st.field, "meta_")) && s.applies(st)
}

// applies reports whether st has the effect of its key; see controlKey.
func (s *settings) applies(st *setting) bool {
	if st.label {
		return true
	}
	if strings.HasPrefix(st.field, "check_") {
		return !s.compat || checkKeys[st.field]
	}
	if strings.HasPrefix(st.field, "meta_") {
		return !s.compat
	}
	key, control := controlKeys[st.field]
	if !control || key.legacy {
		return true
	}
	return !s.compat && key.valid != nil && (st.value == "" || key.valid(strings.TrimSpace(st.value), s.networks))
}

// parseDuration reads a duration; a bare number is seconds.
func parseDuration(s string) (time.Duration, error) {
	s = strings.TrimSpace(s)
	if n, err := strconv.ParseUint(s, 10, 31); err == nil {
		return time.Duration(n) * time.Second, nil
	}
	d, err := time.ParseDuration(s)
	if err != nil || d < 0 {
		return 0, badValue(s, "want a duration such as 10s or a number of seconds")
	}
	return d, nil
}

func badValue(v, want string) error { return fmt.Errorf("%q: %s", cut(v, 80), want) }
