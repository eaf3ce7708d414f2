package berth

// Verification is the result of comparing the servers' states at one raft index.
type Verification struct {
	ClusterID string
	Index     uint64
	Servers   []ServerVerification
	Problem   string `json:",omitempty"` // with the remedy, if some server has diverged
}

// ServerVerification is one server's part of a Verification.
type ServerVerification struct {
	ID, Node string
	Leader   bool
	Hash     string         // "" with Error
	Rows     map[string]int // by table
	Differs  []string       `json:",omitempty"` // tables in which it differs from most servers
	Error    string         `json:",omitempty"` // why it was not compared
}
