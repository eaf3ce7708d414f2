package store

import (
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"berth"
	"berth/internal/config"
	"berth/store/consensus"
	"berth/store/gossip"
	"berth/store/transport"
)

// Config of a Store. The zero value of a field that is not required means its default.
type Config struct {
	Logger     *slog.Logger
	NodeName   string // required
	NodeID     string // UUID; "": from DataDir/node-id, made when missing
	Datacenter string `default:"dc1"`
	DataDir    string // "": everything in memory
	Version    string // berth's version, shown to others

	// Fatal is called when the server's log is damaged, or of a version that this one cannot read, with
	// what to do about it. The server cannot go on: it does not return. nil: panics.
	Fatal func(error)

	Server   bool `key:"server" flag:"server" doc:"run as a raft server"`
	NonVoter bool `key:"read_replica" flag:"read-replica" doc:"run as a non-voting server"`
	// BootstrapExpect of 1 lets this server start a cluster alone, unless an existing one takes it first.
	BootstrapExpect int `key:"bootstrap_expect" flag:"bootstrap-expect" doc:"servers to wait for before the first election"`
	// SetUpByInit keeps an empty server with BootstrapExpect 1 from starting a cluster, unless `berth init` has asked for one.
	SetUpByInit bool

	Net  NetConfig
	Join JoinConfig
	Raft RaftConfig

	NodeMeta        map[string]string
	TaggedAddresses map[string]string // added to lan and wan

	EncryptKey string        `key:"encrypt" flag:"encrypt" secret:"yes" doc:"base64 key of 16, 24 or 32 bytes (berth keygen); secures gossip and the server port"`
	TLS        transport.TLS // overrides what EncryptKey gives on the server port
	Isolated   bool          // a lone server that has no key in its data directory refuses all other agents
	Gossip     GossipConfig
	ACL        ACLConfig
	Limits     Limits `key:"limits"`

	RejoinAfter    bool          `key:"rejoin_after_leave" flag:"rejoin" doc:"rejoin known members after a leave"`
	NoCoordinates  bool          `key:"disable_coordinates" doc:"do not measure round-trip times"`
	ReconnectAfter time.Duration `key:"reconnect_timeout" default:"72h" valid:">0" doc:"time until a failed member is reaped"`
	TombstoneAfter time.Duration `default:"24h"` // how long a left member is remembered
	LeaveDelay     time.Duration `default:"1s"`  // how long a leave is given to spread

	HoldTimeout       time.Duration          `key:"performance.rpc_hold_timeout" default:"7s" doc:"how long a request waits for a leader"`
	ReconcileInterval time.Duration          `default:"1m"` // between the leader's full passes over the members
	SessionTTLMin     time.Duration          `key:"session_ttl_min" default:"10s" valid:">0" doc:"minimum session TTL"`
	TombstoneTTL      time.Duration          `key:"tombstone_ttl" default:"15m" doc:"lifetime of deleted keys' tombstones, for blocking queries"`
	Autopilot         *berth.AutopilotConfig // first autopilot settings of a new cluster
}

// NetConfig has the addresses where the store listens, and those at which others reach it.
type NetConfig struct {
	BindAddr         string
	AdvertiseAddr    string // "": BindAddr
	AdvertiseAddrWAN string // "": AdvertiseAddr
	ServerPort       int    // 0 any, -1 none (clients only)
	LANPort          int    // 0 any
	WANPort          int    // 0 any, -1 no WAN pool
	BindLAN, BindWAN string // of gossip; "": BindAddr

	AllowedLAN []netip.Prefix `key:"serf_lan_allowed_cidrs" flag:"serf-lan-allowed-cidrs" doc:"networks allowed in the LAN pool; empty is all"`
	AllowedWAN []netip.Prefix `key:"serf_wan_allowed_cidrs" flag:"serf-wan-allowed-cidrs" doc:"networks allowed in the WAN pool; empty is all"`

	// Drop says whether what this store sends to addr is lost; for tests.
	Drop func(addr string) bool
}

// local reports whether only programs on this host reach the store's ports.
func (n *NetConfig) local() bool {
	for _, addr := range []string{n.BindAddr, n.BindLAN, n.BindWAN} {
		if ip, _ := netip.ParseAddr(addr); !ip.IsLoopback() {
			return false
		}
	}
	return true
}

// ACLConfig is for access control.
type ACLConfig struct {
	Mode    string `default:"off"` // one of berth.ACLOff, ACLAllow, ACLDeny and ACLDryRun; comes into force when all servers want the same
	Primary string // datacenter where shared objects are written; "": Datacenter
	// InitialToken is the secret of a management token that the leader makes, once for each value.
	InitialToken string

	Down string `key:"acl.down_policy" default:"extend-cache" valid:"allow deny extend-cache async-cache" doc:"for unknown tokens while no server is reachable: allow, deny, or 500 with extend-cache and async-cache"`
}

// GossipConfig tunes the gossip pools.
type GossipConfig struct {
	LAN gossip.Timing `key:"gossip_lan" initial:"gossip_nodes=3 gossip_interval=200ms probe_interval=1s probe_timeout=500ms suspicion_mult=4 retransmit_mult=4"`
	WAN gossip.Timing `key:"gossip_wan" initial:"gossip_nodes=3 gossip_interval=500ms probe_interval=5s probe_timeout=3s suspicion_mult=6 retransmit_mult=4"`

	// On the way to an encrypted cluster clear text is still taken in, and sent out.
	TakeClear bool `key:"!encrypt_verify_incoming" doc:"with encrypt: refuse plaintext gossip and RPC"`
	SendClear bool `key:"!encrypt_verify_outgoing" doc:"with encrypt: never send plaintext gossip or RPC"`

	NoKeyringFile bool `key:"disable_keyring_file" flag:"disable-keyring-file" doc:"do not persist gossip keys"`
	// ReconnectAfterWAN is by default Config.ReconnectAfter.
	ReconnectAfterWAN time.Duration `key:"reconnect_timeout_wan" initial:"72h" valid:">0" doc:"time until a failed WAN member is reaped"`
	ReconnectIn       time.Duration `key:"advertise_reconnect_timeout" valid:"1s.." doc:"overrides other agents' reconnect_timeout for this one, in whole seconds"`
}

// JoinConfig names the agents to meet.
type JoinConfig struct {
	LAN      []string      `key:"retry_join" flag:"retry-join" doc:"agents to join: host[:port], or exec=COMMAND that prints them; resolved on every attempt"`
	Interval time.Duration `key:"retry_interval" flag:"retry-interval" default:"30s" valid:">0" doc:"interval between join attempts"`
	Max      int           `key:"retry_max" flag:"retry-max" initial:"0" doc:"maximum join attempts; 0 is unlimited"`
	WAN      []string      `key:"retry_join_wan" flag:"retry-join-wan" doc:"servers of other datacenters, as in retry_join"`
	// IntervalWAN is by default Interval.
	IntervalWAN time.Duration `key:"retry_interval_wan" flag:"retry-interval-wan" initial:"30s" valid:">0" doc:"interval between WAN join attempts"`
	MaxWAN      int           `key:"retry_max_wan" flag:"retry-max-wan" initial:"0" doc:"maximum WAN join attempts; 0 is unlimited"`
}

// RaftConfig tunes raft.
type RaftConfig struct {
	Multiplier        int           `key:"performance.raft_multiplier" default:"1" valid:"1..10" doc:"scales raft's timeouts, 1 to 10; docs/reference/speed.md#recovery has the time of an election with 1"`
	SnapshotThreshold uint64        `key:"raft_snapshot_threshold" default:"16384" valid:"1.." reload:"yes" unset:"16384, or fewer large ones" doc:"log entries between snapshots"`
	SnapshotInterval  time.Duration `key:"raft_snapshot_interval" default:"30s" valid:">0" reload:"yes" unset:"30s, and after each full log file" doc:"interval between checks for a due snapshot"`
	TrailingLogs      uint64        `key:"raft_trailing_logs" default:"10240" valid:"0.." reload:"yes" unset:"10240, or fewer large ones" doc:"log entries kept after a snapshot"`
	NoPreVote         bool          `key:"raft_prevote_disabled" doc:"disable raft's pre-vote"`
	SegmentBytes      int           `default:"67108864"` // size of a file of the log
	TrailingBytes     int64         `default:"67108864"` // of the log's full files, beyond which the oldest are removed early

	// These mark the options that are set, which TrailingBytes does not override. A value other than the default needs no mark.
	HasThreshold, HasInterval, HasTrailingLogs bool
}

func (c RaftConfig) settings() consensus.Settings {
	var defaults RaftConfig
	_ = config.Complete(&defaults) // they are valid
	setDefault(&c.TrailingBytes, defaults.TrailingBytes)
	c.HasThreshold = c.HasThreshold || c.SnapshotThreshold != defaults.SnapshotThreshold
	c.HasInterval = c.HasInterval || c.SnapshotInterval != defaults.SnapshotInterval
	c.HasTrailingLogs = c.HasTrailingLogs || c.TrailingLogs != defaults.TrailingLogs
	return consensus.Settings(c)
}

// complete fills in defaults and says what is wrong with the configuration.
func (c *Config) complete() error {
	switch {
	case c.Logger == nil:
		return errors.New("store: Config.Logger is nil")
	case c.NodeName == "":
		return errors.New("node name is empty: set node_name")
	case c.BootstrapExpect > 0 && !c.Server:
		return errors.New("bootstrap_expect is for servers only: remove it or set server")
	}
	if err := config.Complete(c); err != nil {
		return err
	}
	setDefault(&c.Join.IntervalWAN, c.Join.Interval)
	setDefault(&c.Gossip.ReconnectAfterWAN, c.ReconnectAfter)
	setDefault(&c.ACL.Primary, c.Datacenter)
	n := &c.Net
	setDefault(&n.AdvertiseAddr, n.BindAddr)
	setDefault(&n.AdvertiseAddrWAN, n.AdvertiseAddr)
	setDefault(&n.BindLAN, n.BindAddr)
	setDefault(&n.BindWAN, n.BindAddr)
	return nil
}

func setDefault[T comparable](p *T, v T) {
	var zero T
	if *p == zero {
		*p = v
	}
}
