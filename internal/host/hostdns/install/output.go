package install

import (
	"context"
	"errors"

	"berth/internal/host/hostdns/bridgeprobe"
)

// checkOutput stops an installation on a host that may not query berth. Its error has the rules for containers too, so that
// the next attempt succeeds.
func (p *plan) checkOutput(ctx context.Context) error {
	findings := bridgeprobe.ExamineOutput(ctx, p.h, p.o.Domain, p.listeners()...)
	if findings == nil {
		return nil
	}
	if at, ok := p.containerListener(); ok && p.f.Docker0.IsValid() {
		findings = append(findings, bridgeprobe.Examine(ctx, p.h, at, p.o.Domain).All()...)
	}
	return errors.New("queries would not reach berth, so the resolver was not changed." + p.inOneBlock(remedies("  ", findings)) + "\nThen install again.")
}
