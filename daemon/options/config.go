// Package options has everything that can be configured for an agent: the options of its parts and of the agent as a whole. It
// also has values that follow from several options, and checks all of them.
package options

import (
	"net/netip"
	"strings"
	"time"

	"berth"
	"berth/agent"
	"berth/dnsproxy"
	"berth/httpapi"
	"berth/internal/backup"
	"berth/internal/config"
	"berth/internal/notify"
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

	sources Sources
	given   *config.Given
}

// Node is this agent's identity.
type Node struct {
	Datacenter        string            `key:"datacenter" flag:"datacenter" initial:"dc1" case:"lower" doc:"name of the datacenter: lower-case letters, digits, - and _"`
	PrimaryDatacenter string            `key:"primary_datacenter" case:"lower" doc:"datacenter with the data that all datacenters share; empty is this one"`
	Name              string            `key:"node_name" flag:"node" doc:"name of this node, unique in the datacenter; empty is the host name"`
	ID                string            `key:"node_id" flag:"node-id" case:"lower" doc:"UUID of this node; empty is the one kept in data_dir"`
	Meta              map[string]string `key:"node_meta" flag:"node-meta" doc:"metadata of the node, at most 64 pairs; as a flag key:value, repeatable"`
	DataDir           string            `key:"data_dir" flag:"data-dir" doc:"folder for all data that must survive a restart; required except with -dev"`
	PIDFile           string            `key:"pid_file" flag:"pid-file" doc:"file for the process ID"`
	TaggedAddresses   map[string]string `key:"tagged_addresses" doc:"further addresses of the node by tag, such as wan or lan_ipv6"`
}

// Ports are the port numbers; -1 turns a listener off. DNS is 0 when it is not set.
type Ports struct {
	DNS     int `key:"dns" flag:"dns-port" doc:"DNS port on client_addr; unset: 8600, and 53 on local addresses where allowed; 0 or -1 is off"`
	HTTP    int `key:"http" flag:"http-port" initial:"8500" doc:"HTTP port; 0 or -1 is off"`
	HTTPS   int `key:"https" flag:"https-port" initial:"-1" doc:"HTTPS port; 0 or -1 is off"`
	SerfLAN int `key:"serf_lan" flag:"serf-lan-port" initial:"8301" doc:"LAN gossip port, TCP and UDP"`
	SerfWAN int `key:"serf_wan" flag:"serf-wan-port" initial:"8302" doc:"WAN gossip port, TCP and UDP; 0 or -1 is off"`
	Server  int `key:"server" flag:"server-port" initial:"8300" doc:"port for raft and forwarded requests"`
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
	BindText         string `key:"bind_addr" flag:"bind" initial:"0.0.0.0" doc:"address for gossip and servers' traffic; a go-sockaddr template is allowed"`
	ClientText       string `key:"client_addr" flag:"client" initial:"127.0.0.1" doc:"addresses for HTTP and DNS, separated by spaces; templates are allowed"`
	AdvertiseText    string `key:"advertise_addr" flag:"advertise" doc:"address at which other agents reach this one; empty is bind_addr, or else chosen as described above"`
	AdvertiseIPv4    string `key:"advertise_addr_ipv4" doc:"IPv4 address of this agent, in addition to advertise_addr"`
	AdvertiseIPv6    string `key:"advertise_addr_ipv6" doc:"IPv6 address of this agent, in addition to advertise_addr"`
	AdvertiseWANText string `key:"advertise_addr_wan" flag:"advertise-wan" doc:"address at which other datacenters reach this agent; empty is advertise_addr"`
	AdvertiseWANIPv4 string `key:"advertise_addr_wan_ipv4" doc:"IPv4 address for other datacenters, in addition to advertise_addr_wan"`
	AdvertiseWANIPv6 string `key:"advertise_addr_wan_ipv6" doc:"IPv6 address for other datacenters, in addition to advertise_addr_wan"`
	SerfLANText      string `key:"serf_lan" flag:"serf-lan-bind" doc:"address for LAN gossip; empty is bind_addr"`
	SerfWANText      string `key:"serf_wan" flag:"serf-wan-bind" doc:"address for WAN gossip; empty is bind_addr"`
	DNSText          string `key:"addresses.dns" doc:"addresses for DNS instead of client_addr"`
	HTTPText         string `key:"addresses.http" doc:"addresses for HTTP instead of client_addr; unix:///path is allowed"`
	HTTPSText        string `key:"addresses.https" doc:"addresses for HTTPS instead of client_addr; unix:///path is allowed"`
}

// Cluster has options that the store needs in another form.
type Cluster struct {
	Bootstrap     bool   `key:"bootstrap" flag:"bootstrap" doc:"elect this server without waiting for others; one server only"`
	RaftProtocol  int    `key:"raft_protocol" flag:"raft-protocol" initial:"3" doc:"only 3 exists"`
	LogStore      string `key:"raft_logstore.backend" initial:"default" valid:"default wal boltdb" doc:"wal (default is the same)"`
	SegmentSizeMB int    `key:"raft_logstore.wal.segment_size_mb" initial:"64" valid:"1..1024" doc:"size of a log segment, 1 to 1024 MiB"`
}

// HostDNS is about the host's own resolver.
type HostDNS struct {
	Reassert bool `key:"dns_config.reassert" doc:"when another program replaces what berth host install wrote, write it again, three times an hour at most; needs root"`
}

// UI is about the web UI.
type UI struct {
	Enabled     *bool  `key:"enabled" doc:"true: all clients get the web UI; false: none; without a value: browsers on this host"`
	Dir         string `key:"dir" doc:"folder with another web UI, served below /ui/ instead of the built-in one"`
	ContentPath string `key:"content_path" initial:"/ui/" inert:"the web UI is at /ui/" doc:"URL path of the UI"`
}

// TLS holds a block for each listener.
type TLS struct {
	Defaults TLSConfig `key:"defaults"`
	RPC      TLSConfig `key:"internal_rpc" instead:"tls.defaults"`
	HTTPS    TLSConfig `key:"https" instead:"tls.defaults"`
}

// TLSConfig is the TLS of one listener, and of connections to listeners of the same kind.
type TLSConfig struct {
	CAFile               string `key:"ca_file" reload:"yes" doc:"PEM file with the certificate authorities to trust"`
	CAPath               string `key:"ca_path" reload:"yes" doc:"folder with such files"`
	CertFile             string `key:"cert_file" reload:"yes" doc:"PEM file with this agent's certificate"`
	KeyFile              string `key:"key_file" reload:"yes" doc:"PEM file with its private key"`
	MinVersion           string `key:"tls_min_version" initial:"TLSv1_2" reload:"yes" doc:"TLSv1_2 or TLSv1_3"`
	CipherSuites         string `key:"tls_cipher_suites" reload:"yes" doc:"comma-separated names of TLS 1.2 cipher suites"`
	VerifyIncoming       bool   `key:"verify_incoming" reload:"yes" doc:"clients must show a certificate"`
	VerifyOutgoing       bool   `key:"verify_outgoing" reload:"yes" doc:"check the certificates of servers that the agent connects to"`
	VerifyServerHostname bool   `key:"verify_server_hostname" reload:"yes" doc:"servers must have a certificate for server.<datacenter>.<domain>; only in internal_rpc"`
}

// Checks says how checks run.
type Checks struct {
	agent.Config
	AgentTLS     bool `key:"enable_agent_tls_for_checks" doc:"checks with TLS show the certificate of tls.internal_rpc and trust its authorities"`
	NoRemoteExec bool `key:"disable_remote_exec" initial:"true" doc:"refuse to run commands for berth exec"`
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
	Cleanup       bool          `key:"cleanup" rflag:"cleanup" doc:"at another agent: also remove what gliderlabs/registrator has left there of this host; berth's own leftovers are always removed"`
	RetryAttempts int           `key:"retry_attempts" rflag:"retry-attempts" initial:"-1" valid:"-1.." doc:"at another agent: tries after the first one at the start; -1 is no limit"`
	RetryInterval time.Duration `key:"retry_interval" rflag:"retry-interval" unit:"ms" initial:"2s" valid:">0" doc:"at another agent: pause between tries; a number is milliseconds"`

	// What registrator had and is not needed here. A command line that it refused is still wrong.
	TTL        time.Duration `key:"ttl" rflag:"ttl" unit:"s" initial:"0s" inert:"entries in the catalog have no time limit" doc:"time limit of entries"`
	TTLRefresh time.Duration `key:"ttl_refresh" rflag:"ttl-refresh" unit:"s" initial:"0s" inert:"entries in the catalog have no time limit" doc:"how often entries are renewed"`
}

// Log is about the log.
type Log struct {
	Level          string        `key:"log_level" flag:"log-level" initial:"INFO" case:"upper" same:"ERR=ERROR" valid:"TRACE DEBUG INFO WARN ERROR" reload:"yes" doc:"TRACE, DEBUG, INFO, WARN or ERROR"`
	JSON           bool          `key:"log_json" flag:"log-json" doc:"one JSON object per line"`
	File           string        `key:"log_file" flag:"log-file" doc:"also log to this file, or to a file in this folder (ending in /)"`
	RotateBytes    int           `key:"log_rotate_bytes" flag:"log-rotate-bytes" initial:"0" doc:"start a new log file at this size; 0 is never"`
	RotateDuration time.Duration `key:"log_rotate_duration" flag:"log-rotate-duration" initial:"24h" doc:"start a new log file after this time"`
	RotateMaxFiles int           `key:"log_rotate_max_files" flag:"log-rotate-max-files" initial:"0" doc:"old log files kept; 0 is all, -1 none"`
	Syslog         bool          `key:"enable_syslog" flag:"syslog" doc:"also log to syslog"`
	SyslogFacility string        `key:"syslog_facility" initial:"LOCAL0" doc:"facility for syslog"`
}

// Telemetry is about metrics.
type Telemetry struct {
	Prefix              string        `key:"metrics_prefix" initial:"consul" doc:"first part of every metric's name"`
	FilterDefault       bool          `key:"filter_default" initial:"true" doc:"keep metrics that no filter names"`
	PrefixFilter        []string      `key:"prefix_filter" reload:"yes" doc:"+prefix keeps, -prefix drops metrics"`
	PrometheusRetention time.Duration `key:"prometheus_retention_time" initial:"1m" doc:"how long a metric that is no longer set is shown; 0 turns the Prometheus format off"`
	StatsdAddr          string        `key:"statsd_address" doc:"host:port of a statsd to send metrics to"`
	StatsiteAddr        string        `key:"statsite_address" doc:"host:port of a statsite to send metrics to"`
	DogstatsdAddr       string        `key:"dogstatsd_addr" doc:"host:port of a DogStatsD to send metrics to"`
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
	OnTerminate     bool          `key:"leave_on_terminate" doc:"leave the cluster on SIGTERM; unset: true for clients, false for servers"`
	OnRestart       bool          // leave_on_terminate is set to true, not only by default
	SkipOnInterrupt bool          `key:"skip_leave_on_interrupt" doc:"stop without leaving on SIGINT; unset: false for clients, true for servers"`
	DrainTime       time.Duration `key:"performance.leave_drain_time" initial:"5s" doc:"how long a leaving server still answers"`
	AutoReload      bool          `key:"auto_reload_config" flag:"auto-reload-config" doc:"reload when a configuration file changes"`
}
