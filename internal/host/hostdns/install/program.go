package install

import (
	"context"
	"errors"

	"berth/internal/host/hostdns/probe"
)

// withoutUnit explains an installation that gets no units because root must not run their program.
func (p *plan) withoutUnit() error {
	_, err := probe.FindUnit(context.Background(), p.h)
	switch {
	case err == nil || p.o.Address.Port() != p.h.DNSPort():
	case errors.Is(err, probe.ErrNoCopy):
		return err
	default:
		p.note("there is no standby, because root would run the agent's program, and " + err.Error() + ": correct that, and install again")
	}
	return nil
}
