package labels

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"

	"berth/internal/netaddr"
)

// Profiles: sets of defaults.
const (
	profileNative      = "native"
	ProfileRegistrator = "registrator" // what gliderlabs/registrator did
)

// Values of the key DEREGISTER and of the option of that name.
const (
	DeregisterAlways    = "always"
	DeregisterOnSuccess = "on-success"
	DeregisterNever     = "never"
)

// Values of Addresses.AddressMode.
const (
	addressPublished = "published"
	addressInternal  = "internal"
	addressAuto      = "auto"
)

// Values of Addresses.AddressFamily.
const (
	familyIPv4       = "ipv4"
	familyIPv6       = "ipv6"
	familyDual       = "dual"
	familyPreferIPv6 = "prefer-ipv6"
)

// Options say what containers may ask for, and what they get when they ask for nothing.
type Options struct {
	Profile string `key:"profile" default:"native" valid:"native registrator" doc:"native, or registrator for gliderlabs' defaults"`
	Addresses
	Naming
	Checks
}

// Addresses choose where a service is reached.
type Addresses struct {
	AllowLoopback bool // accepts loopback addresses: a developer's single host
	RemoteAgent   bool // instances go to an agent that does not watch this engine

	IP              string   `key:"ip" rflag:"ip" doc:"address for all published services"`
	Internal        bool     `key:"internal" rflag:"internal" doc:"container address and port; same as address_mode internal"`
	IPFromContainer bool     `key:"ip_from_container" rflag:"ip-from-container" doc:"container address, with the published port"`
	UseIPFromLabel  string   `key:"use_ip_from_label" rflag:"useIpFromLabel" doc:"label whose value is the address"`
	AddressMode     string   `key:"address_mode" rflag:"address-mode" default:"published" valid:"published internal auto" doc:"published, internal or auto"`
	Networks        []string `key:"network" rflag:"network" list:"commas" doc:"preferred networks for internal addresses: comma-separated names, globs or CIDRs"`
	AddressFamily   string   `key:"address_family" rflag:"address-family" default:"ipv4" valid:"ipv4 ipv6 dual prefer-ipv6" doc:"ipv4, ipv6, dual or prefer-ipv6"`
	Loopback        string   `key:"loopback" rflag:"loopback" default:"skip" valid:"skip host" refused:"local is not possible: all hosts see one catalog, so an instance is there for all or for none; use skip or host" doc:"ports published only on loopback: skip, or host to register them with this address"`
	AllBindings     bool     `key:"all_bindings" rflag:"all-bindings" doc:"register every host binding of a port"`
	HostModePorts   string   `key:"host_mode_ports" rflag:"host-mode-ports" default:"declared" valid:"declared exposed" doc:"ports of host-network containers: declared or exposed"`
}

// Naming chooses which containers are registered, and with which names, IDs, tags and metadata.
type Naming struct {
	Explicit          bool     `key:"explicit" rflag:"explicit" doc:"register only ports with a SERVICE_NAME or SERVICE_<port>_NAME"`
	Tags              string   `key:"tags" rflag:"tags" doc:"tags for every service, comma-separated; a Go template over the container"`
	LabelTags         []string `key:"label_tags" rflag:"label-tags" initial:"traefik." list:"commas" doc:"comma-separated prefixes of labels that become name=value tags"`
	Constraint        string   `key:"constraint" rflag:"constraint" doc:"register only containers that match: label(k)=v, image~glob, name~glob, && || !"`
	DefaultName       string   `key:"default_name" rflag:"default-name" default:"auto" valid:"auto image compose container" doc:"name without SERVICE_NAME: auto, image, compose or container"`
	NamePortSuffix    string   `key:"name_port_suffix" rflag:"name-port-suffix" default:"multi" valid:"multi always never proto" doc:"append the port to the name: multi (with several ports), always, never, or proto (multi, plus non-TCP protocols)"`
	EnvMeta           string   `key:"env_meta" rflag:"env-meta" default:"filtered" valid:"all filtered labels none" doc:"what becomes metadata: all, filtered, labels or none"`
	AllowCustomID     *bool    `key:"allow_custom_id" rflag:"allow-custom-id" default:"true" doc:"accept SERVICE_ID outside this node's prefix"`
	AllowNames        []string `key:"allow_names" rflag:"allow-names" list:"commas" doc:"comma-separated patterns of allowed service names; empty is all"`
	AllowHosts        []string `key:"allow_hosts" rflag:"allow-hosts" list:"commas" default:"lan,internal,home.arpa,test,intranet,private,corp,home" doc:"comma-separated domains allowed in SERVICE_HOSTS, beside those of berth domain"`
	TraefikService    string   `key:"traefik_service" rflag:"traefik-service" doc:"service to which the hosts in Traefik labels resolve"`
	AutoTags          bool     `key:"auto_tags" rflag:"auto-tags" doc:"tag with image tag, Compose project, container ID and host name"`
	AllowTagTemplates bool     `key:"allow_tag_templates" rflag:"allow-tag-templates" doc:"expand templates in SERVICE_TAGS"`
	AllowTemplateHTTP bool     `key:"allow_template_http" rflag:"allow-template-http" doc:"templates may fetch URLs"`
	Kubernetes        bool     `key:"kubernetes" rflag:"kubernetes" doc:"also register Kubernetes containers"`

	// StrictEnv is in the section consul, where 0.3.0 and 0.4.0 ignore unknown keys. So they still start with the defaults
	// of a later installation.
	StrictEnv bool `key:"/consul.strict_env" doc:"unless a variable names a container, read only those of its variables that are plainly for berth; not in registrator's profile"`
}

// Checks limit the health checks that containers ask for.
type Checks struct {
	DockerHealth        string `key:"docker_health" rflag:"docker-health" default:"auto" valid:"auto off" doc:"use Docker's health: auto or off"`
	AllowScriptChecks   bool   `key:"allow_script_checks" rflag:"allow-script-checks" doc:"labels may run commands on the host"`
	AllowExecChecks     *bool  `key:"allow_exec_checks" rflag:"allow-exec-checks" default:"true" doc:"labels may run commands in their container"`
	AllowForeignTargets bool   `key:"allow_foreign_targets" rflag:"allow-foreign-targets" doc:"label checks may target addresses outside the container"`
	AllowCheckMethods   bool   `key:"allow_check_methods" rflag:"allow-check-methods" doc:"label checks may use any HTTP method, and a body"`

	// Own reports whether this agent itself listens at addr: no container's check goes there. nil: nowhere.
	Own func(network string, addr netip.AddrPort) bool
}

// ProfileDefaults are gliderlabs/registrator's defaults where they differ from those in the tags.
const ProfileDefaults = "profile: registrator, loopback: host, default_name: image, host_mode_ports: exposed, label_tags: []"

// compat reports whether the rules of gliderlabs/registrator apply.
func (o *Options) compat() bool { return o.Profile == ProfileRegistrator }

// Unfit says why no service can be at a, or "".
func (o *Options) Unfit(a netip.Addr) string {
	if o.AllowLoopback && a.IsLoopback() {
		return ""
	}
	return netaddr.Unfit(a)
}

// Complete works out what follows from several options, and says what is wrong with those that the tags cannot judge.
func (o *Options) Complete() error {
	if o.Internal {
		o.AddressMode = addressInternal
	}
	if o.Own == nil {
		o.Own = func(string, netip.AddrPort) bool { return false }
	}
	var errs []error
	if o.IP != "" {
		if a, err := netip.ParseAddr(o.IP); err != nil || a.IsUnspecified() {
			errs = append(errs, fmt.Errorf("ip: %q is not an address that others can reach", o.IP))
		}
	}
	for _, g := range slices.Concat(o.AllowNames, o.Networks) {
		if _, err := path.Match(g, ""); err != nil {
			errs = append(errs, fmt.Errorf("pattern %q: %w", g, err))
		}
	}
	return errors.Join(errs...)
}

func cut(s string, n int) string { return s[:min(len(s), n)] }
