package apitypes

import (
	"encoding/json"
	"errors"
	"time"

	"berth"
)

// SessionRequest is a session as clients send it.
type SessionRequest struct {
	Name          string
	Node          string
	LockDelay     *LockDelay
	Behavior      string
	TTL           string
	NodeChecks    []string
	ServiceChecks []berth.SessionServiceCheck
	Checks        []string `json:",omitzero"` // old name of NodeChecks
}

// LockDelay is a duration that clients send as a string, in seconds or in nanoseconds.
type LockDelay time.Duration

// UnmarshalJSON reads all three forms.
func (d *LockDelay) UnmarshalJSON(b []byte) error {
	if string(b) == `""` { // berth.Duration would read this as 0
		return errors.New("LockDelay is empty")
	}
	var v berth.Duration
	if err := json.Unmarshal(b, &v); err != nil {
		return err
	}
	if len(b) > 0 && b[0] != '"' && v.D() < maxDelaySeconds {
		v *= berth.Duration(time.Second)
	}
	*d = LockDelay(v)
	return nil
}

// MarshalJSON writes a string, the only form with one meaning.
func (d LockDelay) MarshalJSON() ([]byte, error) { return json.Marshal(time.Duration(d).String()) }

const maxDelaySeconds = 1000 // a lock delay below this number is in seconds, others are in nanoseconds

// Created is the response to the creation of a session or a prepared query.
type Created struct{ ID string }
