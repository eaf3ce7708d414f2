# Values other than the defaults, for keys that every release has.
node_meta: {rack: a}
tagged_addresses: {office: 192.0.2.1}
translate_wan_addrs: true
serf_lan_allowed_cidrs: [127.0.0.0/8]
serf_wan_allowed_cidrs: [127.0.0.0/16]
retry_max: 3
retry_max_wan: 4
retry_interval_wan: 11s
rejoin_after_leave: true
skip_leave_on_interrupt: false
reconnect_timeout: 9h
reconnect_timeout_wan: 10h
encrypt_verify_incoming: false
disable_keyring_file: true
disable_coordinates: true
gossip_lan: {gossip_nodes: 4, suspicion_mult: 5}
gossip_wan: {retransmit_mult: 7}
raft_snapshot_threshold: 1000
raft_trailing_logs: 2000
raft_prevote_disabled: true
raft_logstore: {wal: {segment_size_mb: 8}}
session_ttl_min: 12s
performance: {raft_multiplier: 2, leave_drain_time: 1s, rpc_hold_timeout: 8s}
domain: corp.
alt_domain: alt
dns_config:
  node_ttl: 3s
  service_ttl: {"*": 4s}
  only_passing: true
  a_record_limit: 5
  short_names: false
  recursor_strategy: sequential
  recursor_timeout: 2s
  source_port_min: 40000
  source_port_max: 50000
  local_zones: [lan]
  upstreams: [{domain: office}]
  bogus_priv: false
  filter_aaaa: true
  stop_rebind: true
  loop_probe: false
  cache_entries: 500
  cache_stale: 2h
  static:
    hosts: {printer.lan: [192.0.2.7]}
    srv: [{name: _ipp._tcp.lan, target: printer.lan, port: 631}]
http_config:
  block_endpoints: [/v1/event/]
  allow_write_http_from: [127.0.0.0/8]
  response_headers: {X-Site: a}
  use_cache: false
default_query_time: 100s
max_query_time: 200s
discovery_max_stale: 6s
enable_debug: true
ui_config: {enabled: true}
unix_sockets: {mode: "0660"}
tls:
  defaults:
    tls_cipher_suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
limits:
  http_max_conns_per_client: 150
  https_handshake_timeout: 6s
  rpc_handshake_timeout: 7s
  rpc_rate: 900
  rpc_max_burst: 800
  kv_max_value_size: 100000
  txn_max_req_len: 200000
  request_limits: {mode: permissive, read_rate: 700, write_rate: 600}
enable_script_checks: true
check_update_interval: 1m
check_output_max_size: 1024
disable_remote_exec: false
log_level: warn
telemetry: {metrics_prefix: site, prefix_filter: [+site.raft, -site.serf]}
registrator:
  profile: registrator
  explicit: true
  internal: true
  tags: a,b
  network: [front]
  resync: 40s
  drain: 2s
  deregister: on-success
  flap_damping: false
  health_starting: warning
