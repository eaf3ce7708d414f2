package cli

import (
	"errors"

	"berth/internal/config"
)

// The exit statuses that several commands have.
const (
	ExitFailed     = 1
	ExitWrongUsage = 2
	ExitNoDNS      = 4 // a configured DNS address cannot be bound
)

// PrintConfigErrors prints all errors in a configuration.
func PrintConfigErrors(e *Env, err error) {
	var all *config.Error
	if !errors.As(err, &all) {
		e.Errorf("Error: %v", err)
		return
	}
	for _, p := range all.Problems {
		e.Errorf("Error: %s", p)
	}
}
