package ports

import (
	"context"
	"log/slog"
	"time"

	"berth/internal/backoff"
	"berth/store/internal/credentials"
	"berth/store/internal/rpc"
	"berth/store/transport"
)

// openTLS chooses the security of the server port: TLS as configured, else mutual TLS with host certificates or with
// those made from the gossip key, else clear text, with a warning if other hosts can reach the ports.
func (p *Ports) openTLS() error {
	switch {
	case p.Credentials.Lost(), p.cfg.Isolated && (p.cfg.Transport.TLS != nil || !p.Directory.LAN.Encrypted() || p.cfg.LAN.TakeClear):
		return p.isolate()
	case p.cfg.Transport.TLS != nil:
		p.RPC.TLS = p.cfg.Transport.TLS
	case p.Directory.LAN.Encrypted():
		k, err := transport.NewKeyTLS(p.Directory.LAN.Keys)
		if err != nil {
			return err
		}
		p.RPC.TLS, p.derived = credentials.NewTLS(p.Credentials, k), k
	case p.cfg.DataDir.Path != "" && !p.cfg.Loopback:
		level := slog.LevelWarn
		if p.Self.BootstrapExpect == 1 && !p.Self.JoinsWAN { // as the package starts it; any agent that joins it warns
			level = slog.LevelInfo
		}
		p.cfg.Logger.Log(context.Background(), level, "no encrypt key is set: gossip and the server port are in clear text, "+
			"and anybody who reaches them can change the catalog", "remedy", "berth init")
	}
	return nil
}

const (
	retirePause = time.Second // before a look at the keys: serf announces a change before it makes it
	retireEvery = time.Minute // without an announcement
)

// RetireKeys closes connections that were made with a key that is no longer in the keyring. With a roster, it puts
// that one's keys back instead.
func (p *Ports) RetireKeys(ctx context.Context) error {
	if p.derived == nil {
		return nil
	}
	for backoff.Sleep(ctx, retirePause) == nil {
		if p.Credentials.Roster() != nil {
			p.Credentials.Mend()
		} else if p.derived.Shrunk() {
			p.RPC.Transport.Retire(ctx, rpc.RetireGrace)
		}
		select {
		case <-ctx.Done():
		case <-p.Directory.LAN.KeyChanges():
		case <-p.Directory.WAN.KeyChanges():
		case <-p.Credentials.SaveFailed():
		case <-time.After(retireEvery):
		}
	}
	return nil
}
