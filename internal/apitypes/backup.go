package apitypes

import "time"

// Backup is the response of /v1/operator/backup. It describes the scheduled backups of the server that responds.
type Backup struct {
	Node    string
	Enabled bool
	Last    time.Time `json:",omitzero"` // of the newest
}
