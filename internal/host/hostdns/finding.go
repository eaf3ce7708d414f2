package hostdns

import (
	"berth/internal/problems"
)

// Finding is a result of an examination.
type Finding struct {
	Level string // ok, warn, FAIL
	Text  string
	Fix   string
	Kind  problems.Kind
	// Note marks a warning that is no fault of the host: the administrator's choice, or what could not be examined.
	Note bool
}

const (
	Fine = "ok  "
	Warn = "warn"
	Bad  = "FAIL"
)

func (f Finding) IsBad() bool { return f.Level == Bad }
