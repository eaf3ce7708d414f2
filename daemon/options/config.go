// Package options has everything that can be configured for an agent: the options of its parts and of the agent as a whole. It
// also has values that follow from several options, and checks all of them.
package options

import (
	"net/netip"
	"strings"
	"time"

	"berth"
	"berth/agent"
	"berth/daemon/internal/backup"
	"berth/dnsproxy"
	"berth/httpapi"
	"berth/internal/config"
	"berth/internal/problems/notify"
	"berth/registrator"
	"berth/store"
)

// Config is the configuration of an agent: the options of its parts, which are declared in the parts' packages, and those of the
// agent as a whole. It is complete and valid, and read-only after Load.
type Config struct {
	Node        Node            `title:"Node"`
	Addrs       Addrs           `title:"Addresses and ports"`
	Ports       Ports           `key:"ports"`
	DNS         dnsproxy.Config `title:"DNS"`
	HostDNS     HostDNS
	Dnsmasq     dnsmasqFiles
	Store       store.Config          `title:"Cluster"`
	Cluster     Cluster               // what Store needs in other terms
	Autopilot   berth.AutopilotConfig `key:"autopilot"` // first settings of a new cluster; later they are changed by API
	HTTP        httpapi.Config        `title:"HTTP API and limits"`
	ACL         ACL                   `key:"acl" title:"Access control"`
	UI          UI                    `key:"ui_config"`
	TLS         TLS                   `key:"tls" title:"TLS"`
	Checks      Checks                `title:"Checks"`
	Definitions Definitions           `title:"Definitions"`
	Registrator Registrator           `key:"registrator" title:"Registrator"`
	Log         Log                   `title:"Log and metrics"`
	Telemetry   Telemetry             `key:"telemetry"`
	Notify      notify.Config         `key:"notify" title:"Notifications and backups"`
	Backup      backup.Config         `key:"backup"`
	Leave       Leave                 `title:"Leaving and reloading"`
	Unused      unused                `title:"Without effect"`

	Dev      bool     // nothing is kept
	Version  string   // of the program
	Warnings []string // for the log, once it is open
	Files    []string // configuration files that were read, in order

	stamps  []string // of Files
	sources Sources
	given   *config.Given
}

// Node is this agent's identity.
type Node struct {
	Datacenter        string            `key:"datacenter" flag:"datacenter" initial:"dc1" case:"lower" doc:"datacenter name: lower-case letters, digits, - and _"`
	PrimaryDatacenter string            `key:"primary_datacenter" case:"lower" doc:"datacenter that holds shared data; empty is this one"`
	Name              string            `key:"node_name" flag:"node" doc:"node name, unique in the datacenter; empty is the host name"`
	ID                string            `key:"node_id" flag:"node-id" case:"lower" doc:"node UUID; empty is the one in data_dir"`
	Meta              map[string]string `key:"node_meta" flag:"node-meta" doc:"node metadata, at most 64 pairs; the flag takes key:value, repeatable"`
	DataDir           string            `key:"data_dir" flag:"data-dir" doc:"directory for persistent state; required without -dev"`
	PIDFile           string            `key:"pid_file" flag:"pid-file" doc:"PID file"`
	TaggedAddresses   map[string]string `key:"tagged_addresses" doc:"additional node addresses by tag, such as wan or lan_ipv6"`
}

// Ports are the port numbers; -1 turns a listener off. DNS is 0 when it is not set.
type Ports struct {
	DNS     int `key:"dns" flag:"dns-port" unset:"8600, and without -dev also 53 on local addresses (docs/reference/host-dns.md#port-53)" doc:"DNS port on client_addr; 0 or -1 is off"`
	HTTP    int `key:"http" flag:"http-port" initial:"8500" doc:"HTTP port; 0 or -1 is off"`
	HTTPS   int `key:"https" flag:"https-port" initial:"-1" doc:"HTTPS port; 0 or -1 is off"`
	SerfLAN int `key:"serf_lan" flag:"serf-lan-port" initial:"8301" doc:"LAN gossip port, TCP and UDP"`
	SerfWAN int `key:"serf_wan" flag:"serf-wan-port" initial:"8302" doc:"WAN gossip port, TCP and UDP; 0 or -1 is off"`
	Server  int `key:"server" flag:"server-port" initial:"8300" doc:"port for raft and RPC"`
}

// Addrs are the addresses to listen on and to advertise. addressTexts has them as the user wrote them.
type Addrs struct {
	addressTexts

	Bind         netip.Addr
	Client       []netip.Addr
	Advertise    netip.Addr
	AdvertiseWAN netip.Addr
	Chosen       bool // the configuration leaves Advertise to the agent

	HTTP  []string // host:port or unix:///path; empty: off
	HTTPS []string
	DNS   []string // host:port; must be bound
	// DNSOptional are bound when they are free and present, and tried again when not; docker0:53 is
	// what that bridge will have.
	DNSOptional []string
	DNSDenied   bool // DNSOptional is empty because the process may not bind port 53
}

// addressTexts are addresses as they are written: templates are allowed.
type addressTexts struct {
	BindText         string `key:"bind_addr" flag:"bind" initial:"0.0.0.0" doc:"address for gossip and server traffic, or a go-sockaddr template"`
	ClientText       string `key:"client_addr" flag:"client" initial:"127.0.0.1" doc:"space-separated addresses or templates for HTTP and DNS"`
	AdvertiseText    string `key:"advertise_addr" flag:"advertise" doc:"address announced to other agents; empty is bind_addr, or else automatic"`
	AdvertiseIPv4    string `key:"advertise_addr_ipv4" doc:"address of that family, in addition to advertise_addr"`
	AdvertiseIPv6    string `key:"advertise_addr_ipv6" doc:"address of that family, in addition to advertise_addr"`
	AdvertiseWANText string `key:"advertise_addr_wan" flag:"advertise-wan" doc:"address announced to other datacenters; empty is advertise_addr"`
	AdvertiseWANIPv4 string `key:"advertise_addr_wan_ipv4" doc:"address of that family, in addition to advertise_addr_wan"`
	AdvertiseWANIPv6 string `key:"advertise_addr_wan_ipv6" doc:"address of that family, in addition to advertise_addr_wan"`
	SerfLANText      string `key:"serf_lan" flag:"serf-lan-bind" doc:"LAN gossip address; empty is bind_addr"`
	SerfWANText      string `key:"serf_wan" flag:"serf-wan-bind" doc:"WAN gossip address; empty is bind_addr"`
	DNSText          string `key:"addresses.dns" doc:"overrides client_addr for DNS"`
	HTTPText         string `key:"addresses.http" doc:"overrides client_addr for that protocol; accepts unix:///path"`
	HTTPSText        string `key:"addresses.https" doc:"overrides client_addr for that protocol; accepts unix:///path"`
}

// Cluster has options that the store needs in another form.
type Cluster struct {
	Bootstrap     bool   `key:"bootstrap" flag:"bootstrap" doc:"elect this server without waiting for others; one server only"`
	RaftProtocol  int    `key:"raft_protocol" flag:"raft-protocol" initial:"3" doc:"only 3 exists"`
	LogStore      string `key:"raft_logstore.backend" initial:"default" valid:"default wal boltdb" doc:"wal (default is the same)"`
	SegmentSizeMB int    `key:"raft_logstore.wal.segment_size_mb" initial:"64" valid:"1..1024" doc:"segment size, 1 to 1024 MiB"`
}

// HostDNS is about the host's own resolver.
type HostDNS struct {
	Reassert bool `key:"dns_config.reassert" doc:"restore overwritten files of berth host install, at most three times an hour; needs root"`
}

// UI is about the web UI.
type UI struct {
	Enabled     *bool  `key:"enabled" unset:"only to this host" doc:"serve the web UI"`
	Dir         string `key:"dir" doc:"directory that replaces the built-in web UI while it exists"`
	ContentPath string `key:"content_path" initial:"/ui/" inert:"the web UI is at /ui/" doc:"accepted and ignored: the web UI is at /ui/"`
}

// TLS holds a block for each listener.
type TLS struct {
	Defaults TLSConfig `key:"defaults"`
	RPC      TLSConfig `key:"internal_rpc" instead:"tls.defaults"`
	HTTPS    TLSConfig `key:"https" instead:"tls.defaults"`
}

// TLSConfig is the TLS of one listener, and of connections to listeners of the same kind.
type TLSConfig struct {
	CAFile               string `key:"ca_file" reload:"yes" doc:"PEM file of trusted CAs"`
	CAPath               string `key:"ca_path" reload:"yes" doc:"directory of trusted CAs"`
	CertFile             string `key:"cert_file" reload:"yes" doc:"this agent's PEM certificate"`
	KeyFile              string `key:"key_file" reload:"yes" doc:"its PEM private key"`
	MinVersion           string `key:"tls_min_version" initial:"TLSv1_2" reload:"yes" doc:"TLSv1_2 or TLSv1_3"`
	CipherSuites         string `key:"tls_cipher_suites" reload:"yes" doc:"TLS 1.2 cipher suites, comma-separated"`
	VerifyIncoming       bool   `key:"verify_incoming" reload:"yes" doc:"require client certificates"`
	VerifyOutgoing       bool   `key:"verify_outgoing" reload:"yes" doc:"verify server certificates"`
	VerifyServerHostname bool   `key:"verify_server_hostname" reload:"yes" doc:"require the name server.<datacenter>.<domain>; only in internal_rpc"`
}

// Checks says how checks run.
type Checks struct {
	agent.Config
	AgentTLS     bool `key:"enable_agent_tls_for_checks" doc:"checks use the certificate and CAs of tls.internal_rpc"`
	NoRemoteExec bool `key:"disable_remote_exec" initial:"true" doc:"refuse berth exec"`
}

// Definitions are the services, checks and watches of configuration files.
type Definitions struct {
	Services   []berth.ServiceDefinition `key:"services" reload:"yes" doc:"services of this node"`
	Checks     []berth.CheckDefinition   `key:"checks" reload:"yes" doc:"checks of this node or of its services"`
	WatchTexts []map[string]any          `key:"watches" reload:"yes" doc:"watches: type, its arguments, and args or handler_type http"`
	Watches    []Watch                   // as read from the texts
}

// Registrator says how containers become services.
type Registrator struct {
	Enabled bool `key:"enabled" initial:"true" doc:"watch Docker and register containers"`
	registrator.Config

	// Only for `berth registrator` with the address of another agent.
	Cleanup       bool          `key:"cleanup" rflag:"cleanup" doc:"with a remote agent: remove gliderlabs/registrator's leftovers for this host, besides berth's"`
	RetryAttempts int           `key:"retry_attempts" rflag:"retry-attempts" initial:"-1" valid:"-1.." doc:"with a remote agent: retries at startup; -1 is unlimited"`
	RetryInterval time.Duration `key:"retry_interval" rflag:"retry-interval" unit:"ms" initial:"2s" valid:">0" doc:"with a remote agent: retry interval; a number is milliseconds"`

	// What registrator had and is not needed here. A command line that it refused is still wrong.
	TTL        time.Duration `key:"ttl" rflag:"ttl" unit:"s" initial:"0s" inert:"entries in the catalog have no time limit" doc:"accepted and ignored: catalog entries do not expire"`
	TTLRefresh time.Duration `key:"ttl_refresh" rflag:"ttl-refresh" unit:"s" initial:"0s" inert:"entries in the catalog have no time limit" doc:"accepted and ignored: catalog entries do not expire"`
}

// Log is about the log.
type Log struct {
	Level          string        `key:"log_level" flag:"log-level" initial:"INFO" case:"upper" same:"ERR=ERROR" valid:"TRACE DEBUG INFO WARN ERROR" reload:"yes" doc:"TRACE, DEBUG, INFO, WARN or ERROR"`
	JSON           bool          `key:"log_json" flag:"log-json" doc:"one JSON object per line"`
	File           string        `key:"log_file" flag:"log-file" doc:"also log to this file, or directory if it ends in /"`
	RotateBytes    int           `key:"log_rotate_bytes" flag:"log-rotate-bytes" initial:"0" doc:"rotate at this size; 0 is never"`
	RotateDuration time.Duration `key:"log_rotate_duration" flag:"log-rotate-duration" initial:"24h" doc:"rotate after this time"`
	RotateMaxFiles int           `key:"log_rotate_max_files" flag:"log-rotate-max-files" initial:"0" doc:"old log files kept; 0 is all, -1 none"`
	Syslog         bool          `key:"enable_syslog" flag:"syslog" doc:"also log to syslog"`
	SyslogFacility string        `key:"syslog_facility" initial:"LOCAL0" doc:"syslog facility"`
}

// Telemetry is about metrics.
type Telemetry struct {
	Prefix              string        `key:"metrics_prefix" initial:"consul" doc:"prefix of metric names"`
	FilterDefault       bool          `key:"filter_default" initial:"true" doc:"keep metrics that match no filter"`
	PrefixFilter        []string      `key:"prefix_filter" reload:"yes" doc:"+prefix keeps, -prefix drops metrics"`
	PrometheusRetention time.Duration `key:"prometheus_retention_time" initial:"1m" doc:"retention of stale metrics; 0 disables the Prometheus format"`
	StatsdAddr          string        `key:"statsd_address" doc:"host:port of that metrics sink"`
	StatsiteAddr        string        `key:"statsite_address" doc:"host:port of that metrics sink"`
	DogstatsdAddr       string        `key:"dogstatsd_addr" doc:"host:port of that metrics sink"`
	DisableHostname     bool          `key:"disable_hostname" doc:"no host name in metric names"`

	_ []string `key:"dogstatsd_tags" inert:"berth sends DogStatsD the same metrics as statsd, without tags" doc:"tags for all metrics sent to DogStatsD"`
	_ bool     `key:"enable_host_metrics" inert:"use node_exporter for metrics of the host" doc:"also collect metrics of the host"`
	_ bool     `key:"retry_failed_connection" initial:"true" inert:"the agent always starts without the metrics server" doc:"start even if a metrics server cannot be reached"`
}

// Allowed are the prefixes of metrics that the user keeps.
func (t *Telemetry) Allowed() []string { return t.prefixes("+") }

// prefixes are those that PrefixFilter keeps, behind +, or drops, behind -.
func (t *Telemetry) prefixes(sign string) (list []string) {
	for _, p := range t.PrefixFilter {
		if rest, ok := strings.CutPrefix(p, sign); ok {
			list = append(list, rest)
		}
	}
	return list
}

// Blocked returns the prefixes of metrics that are left out: those of the configuration, and serf's counts of user events by name.
// Clients choose those names, so they could create any number of series, and names that Prometheus refuses. serf.events counts all
// events together.
func (t *Telemetry) Blocked() []string {
	own := "serf.events."
	if t.Prefix != "" {
		own = t.Prefix + "." + own
	}
	return append([]string{own}, t.prefixes("-")...)
}

// Leave says what ends with leaving the cluster.
type Leave struct {
	OnTerminate     bool          `key:"leave_on_terminate" unset:"true for clients, false for servers" doc:"leave the cluster on SIGTERM"`
	OnRestart       bool          // leave_on_terminate is set to true, not only by default
	SkipOnInterrupt bool          `key:"skip_leave_on_interrupt" unset:"false for clients, true for servers" doc:"stop without leaving on SIGINT"`
	DrainTime       time.Duration `key:"performance.leave_drain_time" initial:"5s" doc:"how long a leaving agent waits after taking its services out of DNS"`
	AutoReload      bool          `key:"auto_reload_config" flag:"auto-reload-config" doc:"reload when a configuration file changes"`
}
