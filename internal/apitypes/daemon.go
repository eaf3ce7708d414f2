package apitypes

// Reloaded is the response of /v1/agent/reload.
type Reloaded struct {
	Applied      []string // keys that have changed and are in force now
	NeedsRestart []string // keys that have changed and are not
}

// TestNotification is the response of /v1/agent/notify/test.
type TestNotification struct {
	Delivered bool
	Response  string // of the receiver, or why there is none; for people
}

// ProcessHealth is the response of /v1/status/health from an agent or a registrator.
type ProcessHealth struct {
	StatusHealth
	Registrator bool `json:",omitempty"` // a registrator has responded, which has no leader
}
