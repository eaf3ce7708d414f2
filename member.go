package berth

import "time"

// MemberStatus is a member's state as gossip sees it. The numbers are part of the protocol.
type MemberStatus int

// Member states.
const (
	MemberNone MemberStatus = iota
	MemberAlive
	MemberLeaving
	MemberLeft
	MemberFailed
)

func (s MemberStatus) String() string {
	switch s {
	case MemberAlive:
		return "alive"
	case MemberLeaving:
		return "leaving"
	case MemberLeft:
		return "left"
	case MemberFailed:
		return "failed"
	}
	return "none"
}

// Member is an agent as gossip knows it.
type Member struct {
	Name        string
	Addr        string
	Port        uint16
	Tags        map[string]string
	Status      MemberStatus
	ProtocolMin uint8
	ProtocolMax uint8
	ProtocolCur uint8
	DelegateMin uint8
	DelegateMax uint8
	DelegateCur uint8

	// Remark describes a problem with the member, for people; "" when there is none.
	Remark string `json:",omitempty"`
}

// Server is a server as raft knows it.
type Server struct {
	ID              string
	Node            string
	Address         string // host:port
	Leader          bool
	ProtocolVersion string
	Voter           bool
	LastIndex       uint64
}

// Coordinate is the position of a node in a space whose distances estimate round-trip times in seconds.
type Coordinate struct {
	Vec        []float64
	Error      float64
	Adjustment float64
	Height     float64
}

// NodeCoordinate is a node's coordinate in the LAN.
type NodeCoordinate struct {
	Node    string
	Segment string
	Coord   *Coordinate
}

// DatacenterCoordinates are the coordinates of a datacenter's servers in the WAN.
type DatacenterCoordinates struct {
	Datacenter  string
	AreaID      string
	Coordinates []NodeCoordinate
}

// UserEvent is an event that a client has sent to all agents by gossip.
type UserEvent struct {
	ID            string
	Name          string
	Payload       []byte
	NodeFilter    string
	ServiceFilter string
	TagFilter     string
	Version       int
	LTime         uint64
}

// KeyringResponse is the answer of one gossip pool to a keyring operation.
type KeyringResponse struct {
	WAN         bool
	Datacenter  string
	Segment     string
	Messages    map[string]string `json:",omitempty"`
	Keys        map[string]int
	PrimaryKeys map[string]int
	NumNodes    int
	Error       string `json:",omitempty"`
}

// FingerprintPrefix begins a fingerprint. Clients that may only read get fingerprints instead of keys.
const FingerprintPrefix = "fingerprint:"

// AutopilotConfig has the settings for the leader's care of the servers.
type AutopilotConfig struct {
	CleanupDeadServers      bool     `key:"cleanup_dead_servers" initial:"true" doc:"remove failed servers once they are replaced"`
	LastContactThreshold    Duration `key:"last_contact_threshold" initial:"200ms" doc:"maximum time without contact for a healthy server"`
	MaxTrailingLogs         uint64   `key:"max_trailing_logs" initial:"250" valid:"0.." doc:"maximum log lag of a healthy server"`
	MinQuorum               uint     `key:"min_quorum" initial:"0" valid:"0.." doc:"minimum servers that cleanup_dead_servers leaves"`
	ServerStabilizationTime Duration `key:"server_stabilization_time" initial:"10s" doc:"how long a new server must be healthy before it votes"`
	RedundancyZoneTag       string
	DisableUpgradeMigration bool
	UpgradeVersionTag       string
	CreateIndex             uint64
	ModifyIndex             uint64
}

// DefaultAutopilot has the settings of a cluster for which none were made.
func DefaultAutopilot() AutopilotConfig {
	return AutopilotConfig{CleanupDeadServers: true, LastContactThreshold: Duration(200 * time.Millisecond), MaxTrailingLogs: 250,
		ServerStabilizationTime: Duration(10 * time.Second)}
}

// ServerHealth is the health of a server.
type ServerHealth struct {
	ID          string
	Name        string
	Address     string
	SerfStatus  string
	Version     string
	Leader      bool
	LastContact Duration
	LastTerm    uint64
	LastIndex   uint64
	Healthy     bool
	Voter       bool
	StableSince time.Time
	Diverged    bool `json:",omitempty"` // its state differs from that of the others
}

// AutopilotHealth is the health of all servers.
type AutopilotHealth struct {
	Healthy          bool
	FailureTolerance int
	Servers          []ServerHealth
	Problems         []string `json:",omitempty"` // of the cluster as a whole, each with its remedy
}
