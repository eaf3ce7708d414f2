package daemon

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"berth/daemon/internal/hostreport"
	"berth/daemon/options"
	"berth/internal/text/redact"
	"berth/internal/version"
)

// debugConfig is DebugConfig of /v1/agent/self: berth's own fields, and Consul's for all that berth
// has a value for. Values are copied from the former, where secrets are already hidden.
func debugConfig(c *options.Config, nodeID string) map[string]any {
	all := c.Debug()
	byLetters := map[string]any{}
	for key, v := range all {
		byLetters[letters(key)] = v
	}
	for _, field := range debugSameName {
		setField(all, field, byLetters[letters(field)])
	}
	for field, key := range debugRenamed {
		setField(all, field, all[key])
	}
	for field, v := range redact.Config(debugDerived(c, nodeID)) {
		setField(all, field, v)
	}
	return all
}

func letters(name string) string {
	return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), ".", ""))
}

// setField sets a field by its dotted path. Lists and maps are never null, as in Consul.
func setField(m map[string]any, path string, value any) {
	if name, rest, nested := strings.Cut(path, "."); nested {
		inner, ok := m[name].(map[string]any)
		if !ok {
			inner = map[string]any{}
			m[name] = inner
		}
		setField(inner, rest, value)
		return
	}
	switch v := reflect.ValueOf(value); {
	case v.Kind() == reflect.Slice && v.IsNil():
		value = []any{}
	case v.Kind() == reflect.Map && v.IsNil():
		value = map[string]any{}
	}
	m[path] = value
}

// debugDerived has the fields that are not just the value of one key.
func debugDerived(c *options.Config, nodeID string) map[string]any {
	tcp := func(host any, port int) string {
		return "tcp://" + net.JoinHostPort(fmt.Sprint(host), strconv.Itoa(port))
	}
	ttls := map[string]string{}
	for service, ttl := range c.DNS.Zone.ServiceTTL {
		ttls[service] = ttl.String()
	}
	modes, bind := []string{"disabled", "permissive", "enforcing"}, &c.Store.Net
	return map[string]any{
		"BindAddr":                           c.Addrs.Bind,
		"ClientAddrs":                        c.Addrs.Client,
		"DNSPort":                            dnsPort(c),
		"DNSRecursors":                       hostreport.Recursors(c),
		"DNSServiceTTL":                      ttls,
		"DNSSOA.Minttl":                      int(c.DNS.Zone.NegTTL.Seconds()),
		"EnableLocalScriptChecks":            c.Checks.EnableScriptChecks || c.Checks.EnableLocalScriptChecks,
		"NodeID":                             nodeID,
		"PeeringEnabled":                     false,
		"RPCAdvertiseAddr":                   tcp(c.Addrs.Advertise, c.Ports.Server),
		"RPCBindAddr":                        tcp(c.Addrs.Bind, c.Ports.Server),
		"RaftLogStoreConfig.WAL.SegmentSize": c.Cluster.SegmentSizeMB << 20,
		"RequestLimitsMode":                  slices.Index(modes, c.Store.Limits.Mode),
		"Revision":                           c.Version,
		"SerfBindAddrLAN":                    tcp(cmp.Or(bind.BindLAN, bind.BindAddr), c.Ports.SerfLAN),
		"SerfBindAddrWAN":                    tcp(cmp.Or(bind.BindWAN, bind.BindAddr), c.Ports.SerfWAN),
		"TaggedAddresses":                    c.Checks.Config.TaggedAddresses,
		"Telemetry.AllowedPrefixes":          c.Telemetry.Allowed(),
		"Telemetry.BlockedPrefixes":          c.Telemetry.Blocked(),
		"UIConfig.Enabled":                   c.UI.Enabled == nil || *c.UI.Enabled,
		"Version":                            version.Consul,
	}
}

// dnsPort is the port in use, also where ports.dns leaves the choice to berth; -1 without DNS.
func dnsPort(c *options.Config) int {
	for _, addr := range c.Addrs.DNS {
		_, port, _ := net.SplitHostPort(addr)
		if n, err := strconv.Atoi(port); err == nil {
			return n
		}
	}
	return -1
}

// debugSameName are the fields that differ from their config key only in case and punctuation.
var debugSameName = []string{
	"AdvertiseReconnectTimeout", "AutoReloadConfig", "AutopilotCleanupDeadServers",
	"AutopilotLastContactThreshold", "AutopilotMaxTrailingLogs", "AutopilotMinQuorum",
	"AutopilotServerStabilizationTime", "CheckOutputMaxSize", "CheckUpdateInterval",
	"DefaultQueryTime", "DisableCoordinates", "DisableHTTPUnprintableCharFilter",
	"DisableKeyringFile", "DisableRemoteExec", "DiscardCheckOutput", "DiscoveryMaxStale",
	"EnableAgentTLSForChecks", "GossipLANGossipInterval", "GossipLANGossipNodes",
	"GossipLANProbeInterval", "GossipLANProbeTimeout", "GossipLANRetransmitMult",
	"GossipLANSuspicionMult", "GossipWANGossipInterval", "GossipWANGossipNodes",
	"GossipWANProbeInterval", "GossipWANProbeTimeout", "GossipWANRetransmitMult",
	"GossipWANSuspicionMult", "MaxQueryTime", "NodeMeta", "PidFile", "PrimaryDatacenter",
	"RaftPreVoteDisabled", "RaftProtocol", "RaftSnapshotInterval", "RaftSnapshotThreshold",
	"RaftTrailingLogs", "ReadReplica", "ReconnectTimeoutWAN", "RejoinAfterLeave", "RetryJoinWAN",
	"SessionTTLMin", "TLS.HTTPS.TLSMinVersion", "TLS.InternalRPC.CAFile", "TLS.InternalRPC.CAPath",
	"TLS.InternalRPC.CertFile", "TLS.InternalRPC.TLSMinVersion", "TLS.InternalRPC.VerifyIncoming",
	"TLS.InternalRPC.VerifyOutgoing", "TLS.InternalRPC.VerifyServerHostname",
	"Telemetry.MetricsPrefix", "TranslateWANAddrs", "UIConfig.ContentPath", "UIConfig.Dir",
}

// debugRenamed has the config keys of the other fields.
var debugRenamed = map[string]string{
	"ACLEnableKeyListPolicy":                    "acl.enable_key_list_policy",
	"ACLInitialManagementToken":                 "acl.tokens.initial_management",
	"ACLResolverSettings.ACLDefaultPolicy":      "acl.default_policy",
	"ACLResolverSettings.ACLDownPolicy":         "acl.down_policy",
	"ACLResolverSettings.ACLsEnabled":           "acl.enabled",
	"ACLResolverSettings.Datacenter":            "datacenter",
	"ACLResolverSettings.NodeName":              "node_name",
	"ACLTokens.ACLAgentRecoveryToken":           "acl.tokens.agent_recovery",
	"ACLTokens.ACLDNSToken":                     "acl.tokens.dns",
	"ACLTokens.ACLDefaultToken":                 "acl.tokens.default",
	"ACLTokens.DataDir":                         "data_dir",
	"ACLTokens.EnablePersistence":               "acl.enable_token_persistence",
	"ACLsEnabled":                               "acl.enabled",
	"AllowWriteHTTPFrom":                        "http_config.allow_write_http_from",
	"DNSARecordLimit":                           "dns_config.a_record_limit",
	"DNSAltDomain":                              "alt_domain",
	"DNSMaxStale":                               "dns_config.max_stale",
	"DNSNodeMetaTXT":                            "dns_config.node_meta_txt",
	"DNSNodeTTL":                                "dns_config.node_ttl",
	"DNSOnlyPassing":                            "dns_config.only_passing",
	"DNSRecursorStrategy":                       "dns_config.recursor_strategy",
	"DNSRecursorTimeout":                        "dns_config.recursor_timeout",
	"DNSUDPAnswerLimit":                         "dns_config.udp_answer_limit",
	"EnableRemoteScriptChecks":                  "enable_script_checks",
	"EncryptKey":                                "encrypt",
	"HTTPBlockEndpoints":                        "http_config.block_endpoints",
	"HTTPMaxConnsPerClient":                     "limits.http_max_conns_per_client",
	"HTTPMaxHeaderBytes":                        "http_config.max_header_bytes",
	"HTTPResponseHeaders":                       "http_config.response_headers",
	"HTTPSHandshakeTimeout":                     "limits.https_handshake_timeout",
	"HTTPUseCache":                              "http_config.use_cache",
	"KVMaxValueSize":                            "limits.kv_max_value_size",
	"LeaveDrainTime":                            "performance.leave_drain_time",
	"LeaveOnTerm":                               "leave_on_terminate",
	"Logging.EnableSyslog":                      "enable_syslog",
	"Logging.LogFilePath":                       "log_file",
	"Logging.LogJSON":                           "log_json",
	"Logging.LogLevel":                          "log_level",
	"Logging.LogRotateBytes":                    "log_rotate_bytes",
	"Logging.LogRotateDuration":                 "log_rotate_duration",
	"Logging.LogRotateMaxFiles":                 "log_rotate_max_files",
	"Logging.SyslogFacility":                    "syslog_facility",
	"RPCClientTimeout":                          "limits.rpc_client_timeout",
	"RPCHandshakeTimeout":                       "limits.rpc_handshake_timeout",
	"RPCHoldTimeout":                            "performance.rpc_hold_timeout",
	"RPCMaxBurst":                               "limits.rpc_max_burst",
	"RPCMaxConnsPerClient":                      "limits.rpc_max_conns_per_client",
	"RPCRateLimit":                              "limits.rpc_rate",
	"RaftLogStoreConfig.Backend":                "raft_logstore.backend",
	"ReconnectTimeoutLAN":                       "reconnect_timeout",
	"RequestLimitsReadRate":                     "limits.request_limits.read_rate",
	"RequestLimitsWriteRate":                    "limits.request_limits.write_rate",
	"RetryJoinIntervalLAN":                      "retry_interval",
	"RetryJoinIntervalWAN":                      "retry_interval_wan",
	"RetryJoinLAN":                              "retry_join",
	"RetryJoinMaxAttemptsLAN":                   "retry_max",
	"RetryJoinMaxAttemptsWAN":                   "retry_max_wan",
	"SerfAllowedCIDRsLAN":                       "serf_lan_allowed_cidrs",
	"SerfAllowedCIDRsWAN":                       "serf_wan_allowed_cidrs",
	"SkipLeaveOnInt":                            "skip_leave_on_interrupt",
	"StaticRuntimeConfig.EncryptVerifyIncoming": "encrypt_verify_incoming",
	"StaticRuntimeConfig.EncryptVerifyOutgoing": "encrypt_verify_outgoing",
	"Telemetry.PrometheusOpts.Expiration":       "telemetry.prometheus_retention_time",
	"TxnMaxReqLen":                              "limits.txn_max_req_len",
	"UnixSocketGroup":                           "unix_sockets.group",
	"UnixSocketMode":                            "unix_sockets.mode",
	"UnixSocketUser":                            "unix_sockets.user",
}

// liveDebugConfig is the configuration of the start, with those values of the last reload that commands
// depend on, and with the addresses at which DNS listens now.
type liveDebugConfig struct {
	d       *daemon
	atStart map[string]any
}

// MarshalJSON implements json.Marshaler.
func (l liveDebugConfig) MarshalJSON() ([]byte, error) {
	fields := maps.Clone(l.atStart)
	fields["DNSRecursors"] = hostreport.Recursors(l.d.reloader.Applied())
	fields["DNSOnlyPassing"] = l.d.reloader.Applied().DNS.Zone.OnlyPassing
	if keys := l.d.reloader.NeedsRestart(); len(keys) > 0 {
		fields["NeedsRestart"] = keys
	}
	if l.d.dns != nil {
		fields["DNSOptionalAddrs"] = append([]string{}, l.d.cfg.Addrs.DNSOptional...)
		fields["DNSAddrs"] = dnsAddrs(l.d.cfg.Addrs.DNS, l.d.dns.Addrs())
	}
	return json.Marshal(fields)
}

// dnsAddrs lists the configured addresses first, then the other bound ones. A wildcard stands for all on its port.
func dnsAddrs(configured, bound []string) []string {
	var listed []netip.AddrPort
	urls := []string{}
	for _, text := range slices.Concat(configured, bound) {
		addr, err := netip.ParseAddrPort(text) // fails for the name of an interface
		covers := func(a netip.AddrPort) bool {
			return a == addr || a.Port() == addr.Port() && a.Addr().IsUnspecified() && !addr.Addr().IsUnspecified()
		}
		if err == nil && addr.Port() != 0 && !slices.ContainsFunc(listed, covers) {
			listed, urls = append(listed, addr), append(urls, "tcp://"+text, "udp://"+text)
		}
	}
	return urls
}
