package options

import (
	"time"

	"berth/internal/config"
)

// Keys of Consul's files that have another name or no effect in berth.

// aliases are other names of keys.
var aliases = []config.Alias{
	{Name: "service", Of: "services", One: true},
	{Name: "check", Of: "checks", One: true},
	{Name: "consul.keep_daily_backups", Of: "backup.keep_daily"}, // for 00-defaults.yaml: earlier releases ignore that section
	{Name: "start_join", Of: "retry_join", Flag: "join"},
	{Name: "start_join_wan", Of: "retry_join_wan", Flag: "join-wan"},
	{Name: "non_voting_server", Of: "read_replica", Flag: "non-voting-server"},
	{Name: "ui", Of: "ui_config.enabled", Flag: "ui"},
	{Name: "ui_dir", Of: "ui_config.dir", Flag: "ui-dir"},
	{Name: "ui_content_path", Of: "ui_config.content_path", Flag: "ui-content-path"},
	{Name: "allow_write_http_from", Of: "http_config.allow_write_http_from", Flag: "allow-write-http-from"},
	{Name: "ca_file", Of: "tls.defaults.ca_file"},
	{Name: "ca_path", Of: "tls.defaults.ca_path"},
	{Name: "cert_file", Of: "tls.defaults.cert_file"},
	{Name: "key_file", Of: "tls.defaults.key_file"},
	{Name: "tls_min_version", Of: "tls.defaults.tls_min_version"},
	{Name: "tls_cipher_suites", Of: "tls.defaults.tls_cipher_suites"},
	{Name: "verify_incoming", Of: "tls.defaults.verify_incoming"},
	{Name: "verify_incoming_https", Of: "tls.https.verify_incoming"},
	{Name: "verify_incoming_rpc", Of: "tls.internal_rpc.verify_incoming"},
	{Name: "verify_outgoing", Of: "tls.defaults.verify_outgoing"},
	{Name: "verify_server_hostname", Of: "tls.internal_rpc.verify_server_hostname"},
	{Name: "acl_datacenter", Of: "primary_datacenter"},
	{Name: "acl_default_policy", Of: "acl.default_policy"},
	{Name: "acl_down_policy", Of: "acl.down_policy"},
	{Name: "acl_enable_key_list_policy", Of: "acl.enable_key_list_policy"},
	{Name: "acl_token", Of: "acl.tokens.default"},
	{Name: "acl_master_token", Of: "acl.tokens.initial_management"},
	{Name: "acl_agent_master_token", Of: "acl.tokens.agent_recovery"},
	{Name: "acl.tokens.master", Of: "acl.tokens.initial_management"},
	{Name: "acl.tokens.agent_master", Of: "acl.tokens.agent_recovery"},
	{Name: "dns_config.enable_additional_node_meta_txt", Of: "dns_config.node_meta_txt"},
	{Name: "dns_config.soa.min_ttl", Of: "dns_config.neg_ttl", Text: func(seconds string) string { return seconds + "s" }},
	{Name: "dns_config.enable_truncate", Of: "dns_config.truncate", Text: func(on string) string {
		if yes, _ := config.ParseBool(on); yes {
			return "always"
		}
		return "auto"
	}},
}

// unused are keys without an effect. The inert ones would change what clients or other agents see, so any value but
// the default gives a warning. The others only tune what berth does not have.
type unused struct {
	_ bool          `key:"disable_host_node_id" flag:"disable-host-node-id" initial:"true" inert:"node IDs never come from the hardware"`
	_ time.Duration `key:"server_rejoin_age_max" initial:"168h" inert:"a server may return after any time"`
	_ bool          `key:"dns_config.allow_stale" initial:"true" inert:"every agent answers from its own catalog replica"`
	_ bool          `key:"dns_config.disable_compression" inert:"names are always compressed"`
	_ int           `key:"dns_config.soa.refresh" initial:"3600" inert:"there are no secondaries"`
	_ int           `key:"dns_config.soa.retry" initial:"600" inert:"there are no secondaries"`
	_ int           `key:"dns_config.soa.expire" initial:"86400" inert:"there are no secondaries"`
	_ bool          `key:"dns_config.use_cache" doc:"the catalog replica needs no cache"`
	_ time.Duration `key:"dns_config.cache_max_age" doc:"the catalog replica needs no cache"`
	_ bool          `key:"disable_update_check" doc:"berth never calls home"`
	_ bool          `key:"disable_anonymous_signature" doc:"berth never calls home"`
	_ bool          `key:"use_streaming_backend" initial:"true" doc:"catalog replicas always follow a stream"`
	_ bool          `key:"rpc.enable_streaming" initial:"true" doc:"servers always stream"`
	_ float64       `key:"cache.entry_fetch_rate" doc:"the catalog replica needs no fetches"`
	_ int           `key:"cache.entry_fetch_max_burst" doc:"the catalog replica needs no fetches"`
}

// noIssuer has the remedy for clients that a server with verify_incoming would refuse.
const noIssuer = "only `berth init` issues certificates: give each client its own, " +
	"or keep TLS files under tls.https only and let encrypt secure the cluster"

// ignored are keys without an effect. Each gives one warning. Patterns are those of path.Match for the whole key.
var ignored = []config.Ignored{
	{Pattern: "connect", Why: "there is no service mesh"},
	{Pattern: "config_entries", Why: "there is no service mesh"},
	{Pattern: "enable_central_service_config", Why: "there is no service mesh"},
	{Pattern: "default_intention_policy", Why: "there is no service mesh"},
	{Pattern: "peering", Why: "there is no peering"},
	{Pattern: "xds", Why: "there is no service mesh"},
	{Pattern: "performance.enable_xds_load_balancing", Why: "there is no service mesh"},
	{Pattern: "snapshot_agent", Why: "that is for enterprise"},
	{Pattern: "consul.*", Why: "berth reads only its own options in that section"},
	{Pattern: "cloud", Why: "berth never calls home"},
	{Pattern: "segments", Why: "there are no network segments"},
	{Pattern: "segment", Why: "there are no network segments"},
	{Pattern: "partition", Why: "there are no partitions"},
	{Pattern: "license_path", Why: "berth needs no license"},
	{Pattern: "license_*", Why: "berth needs no license"},
	{Pattern: "audit", Why: "there is no audit log"},
	{Pattern: "reporting", Why: "berth never calls home"},
	{Pattern: "primary_gateways", Why: "there are no mesh gateways"},
	{Pattern: "primary_gateways_interval", Why: "there are no mesh gateways"},
	{Pattern: "server_name", Why: "the TLS name is server.<datacenter>.<domain>"},
	{Pattern: "experiments", Why: "there are no experiments"},
	{Pattern: "auto_encrypt", Why: noIssuer},
	{Pattern: "auto_config", Why: noIssuer},
	{Pattern: "protocol", Why: "the gossip protocol is chosen by the members"},
	{Pattern: "enable_acl_replication", Why: "use acl.enable_token_replication"},
	{Pattern: "ports.grpc", Why: "there is no gRPC API"},
	{Pattern: "ports.grpc_tls", Why: "there is no gRPC API"},
	{Pattern: "ports.sidecar_*", Why: "there is no service mesh"},
	{Pattern: "ports.expose_*", Why: "there is no service mesh"},
	{Pattern: "ports.proxy_*", Why: "there is no service mesh"},
	{Pattern: "addresses.grpc", Why: "there is no gRPC API"},
	{Pattern: "addresses.grpc_tls", Why: "there is no gRPC API"},
	{Pattern: "tls.grpc", Why: "there is no gRPC API"},
	{Pattern: "tls.*.use_auto_cert", Why: "there is no gRPC API"},
	{Pattern: "performance.grpc_keepalive_*", Why: "there is no gRPC API"},
	{Pattern: "telemetry.circonus_*", Why: "metrics go to Prometheus, statsd or DogStatsD"},
	{Pattern: "telemetry.disable_per_tenancy_usage_metrics", Why: "there are no tenants"},
	{Pattern: "telemetry.disable_compat_*", Why: "there are no old metric names"},
	{Pattern: "telemetry.enable_service_attr_metrics", Why: "there are no old metric names"},
	{Pattern: "raft_logstore.disable_log_cache", Why: "the log store has no cache"},
	{Pattern: "raft_logstore.verification", Why: "the log store is always verified"},
	{Pattern: "raft_logstore.boltdb", Why: "the log store is the WAL"},
	{Pattern: "ui_config.metrics_*", Why: "the web UI shows no metrics"},
	{Pattern: "ui_config.dashboard_url_templates", Why: "the web UI shows no metrics"},
	{Pattern: "acl.msp_*", Why: "that is for enterprise"},
	{Pattern: "acl.tokens.managed_service_provider", Why: "that is for enterprise"},
	{Pattern: "autopilot.redundancy_zone_tag", Why: "that is for enterprise"},
	{Pattern: "autopilot.disable_upgrade_migration", Why: "that is for enterprise"},
	{Pattern: "autopilot.upgrade_version_tag", Why: "that is for enterprise"},
	{Pattern: "limits.rpc_max_conns", Why: "use limits.rpc_max_conns_per_client"},
	{Pattern: "dns_config.prefer_namespace", Why: "there are no namespaces"},
	{Pattern: "service.proxy", Why: "there is no service mesh"},
	{Pattern: "service.connect", Why: "there is no service mesh"},
	{Pattern: "service.locality", Why: "there is no service mesh"},
	{Pattern: "service.namespace", Why: "there are no namespaces"},
	{Pattern: "service.partition", Why: "there are no partitions"},
	{Pattern: "services*.proxy", Why: "there is no service mesh"},
	{Pattern: "services*.connect", Why: "there is no service mesh"},
	{Pattern: "services*.locality", Why: "there is no service mesh"},
	{Pattern: "services*.namespace", Why: "there are no namespaces"},
	{Pattern: "services*.partition", Why: "there are no partitions"},
	{Pattern: "locality", Why: "there is no service mesh"},
	{Pattern: "version", Why: "the program knows its own"},
	{Pattern: "version_prerelease", Why: "the program knows its own"},
	{Pattern: "version_metadata", Why: "the program knows its own"},
	{Pattern: "revision", Why: "the program knows its own"},
	{Pattern: "build_date", Why: "the program knows its own"},
	{Pattern: "tls_prefer_server_cipher_suites", Why: "the order of cipher suites is chosen by the program"},
	{Pattern: "tls.*.tls_prefer_server_cipher_suites", Why: "the order of cipher suites is chosen by the program"},
	{Pattern: "raft_boltdb", Why: "the log store is the WAL"},
	{Pattern: "segment_limit", Why: "there are no network segments"},
	{Pattern: "segment_query_limit", Why: "there are no network segments"},
	{Pattern: "telemetry.disable_compat_*.*", Why: "there are no old metric names"},
	{Pattern: "acl_ttl", Why: "agents have copies of all tokens"},
	{Pattern: "acl_enforce_version_8", Why: "all rules are always enforced"},
	{Pattern: "acl_agent_token", Why: "agents need no token"},
	{Pattern: "acl_replication_token", Why: "servers need no token"},
	{Pattern: "ae_interval", Why: "users cannot set it"},
	{Pattern: "check_deregister_interval_min", Why: "users cannot set it"},
	{Pattern: "check_reap_interval", Why: "users cannot set it"},
	{Pattern: "sync_coordinate_rate_target", Why: "users cannot set it"},
	{Pattern: "sync_coordinate_interval_min", Why: "users cannot set it"},
	{Pattern: "segment_name_limit", Why: "users cannot set it"},
	{Pattern: "http_config.read_header_timeout", Why: "use limits.https_handshake_timeout, which also covers plain HTTP"},
	{Pattern: "http_config.read_timeout", Why: "the HTTP server's timeouts are fixed"},
	{Pattern: "http_config.write_timeout", Why: "the HTTP server's timeouts are fixed"},
	{Pattern: "http_config.idle_timeout", Why: "the HTTP server's timeouts are fixed"},
	{Pattern: "disable_kv_key_validation", Why: "keys may always have dot segments and spaces"},
	{Pattern: "federation_state_anti_entropy_sync_interval", Why: "there are no mesh gateways"},
	{Pattern: "token_dirs", Why: "there is no service mesh"},
	{Pattern: "enable_xds_load_balancing", Why: "there is no service mesh"},
	{Pattern: "feature_gates", Why: "there are no experiments"},
	{Pattern: "telemetry.certificate", Why: "`berth doctor` reports certificates that expire within 30 days"},
	{Pattern: "limits.grpc_max_conns_per_client", Why: "there is no gRPC API"},
	{Pattern: "service*.ai", Why: "there is no service mesh"},
	{Pattern: "check*.namespace", Why: "there are no namespaces"},
	{Pattern: "service*.check*.namespace", Why: "there are no namespaces"},
	{Pattern: "check*.partition", Why: "there are no partitions"},
	{Pattern: "service*.check*.partition", Why: "there are no partitions"},
}
