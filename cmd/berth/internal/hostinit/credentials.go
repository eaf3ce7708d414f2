package hostinit

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
)

// readCredentials returns nil for a host that has none. Corrupt ones count as lost, since a join replaces them.
func (h *host) readCredentials() *hostcert.Credentials {
	credentials, _ := hostcert.Load(h.dataDir, slog.New(slog.DiscardHandler))
	return credentials
}

// lostCredentials reports whether this host had a certificate that is gone.
func (h *host) lostCredentials() bool {
	keyless := h.file != "" && !h.file.Has("encrypt") && h.cfg.Store.EncryptKey == "" && h.keyringKey() == ""
	return h.credentials == nil && (keyless || exists(datadir.Certified.In(h.dataDir).Path))
}

func (h *host) certifiedAsClient() bool {
	if h.credentials == nil {
		return false
	}
	trust, err := hostcert.NewTrust(*h.credentials)
	return err == nil && !trust.Self.Server
}

func hasOwnCertificates(cfg *options.Config) bool {
	return cfg.TLS.RPC.CertFile != "" || cfg.TLS.RPC.VerifyOutgoing
}

// planCertificate has the plan fetch a certificate. A key is used again only if the cluster lists it for this node:
// any other is revoked, of another cluster, or of the host from which this one was cloned.
func (h *host) planCertificate(p *plan, t jointoken.Token, c enroll.Cluster) {
	key := hostcert.NewKey()
	if c.KeyListed {
		key = h.credentials.Key
	}
	request := h.request()
	request.CSR, request.Addr = key.Request(), p.cfg.Addrs.Advertise
	p.certify = func(ctx context.Context) (*hostcert.Credentials, error) {
		grant, err := enroll.Certify(ctx, t, request)
		return &hostcert.Credentials{Key: key, Grant: grant}, err
	}
	if !c.KeyListed {
		p.uncertify = func(ctx context.Context) error { return enroll.Withdraw(ctx, t, request) }
	} else if h.Server && h.certifiedAsClient() {
		p.uncertify = func(ctx context.Context) error {
			request.Server = false
			_, err := enroll.Certify(ctx, t, request)
			return err
		}
	}
}

// stageFiles gets the host's certificate, and adds its files and those of plan.stage to the change of the data directory.
// They are first saved elsewhere, because root follows no path that the agent's user controls.
func (t *transaction) stageFiles(ctx context.Context) error {
	if t.certify == nil && t.stage == nil {
		return nil
	}
	dir, err := os.MkdirTemp(t.confDir, ".init-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // only its owner can read it
	if err := t.saveCredentials(ctx, dir); err != nil {
		return err
	}
	if t.stage != nil {
		if err := t.stage(dir); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return err
		}
		t.data.Add(entry.Name(), content)
	}
	return nil
}

func (t *transaction) saveCredentials(ctx context.Context, dir string) error {
	if t.certify == nil {
		return nil
	}
	credentials, err := t.certify(ctx)
	if err != nil {
		return fmt.Errorf("get a certificate: %w", err)
	}
	t.certified = true
	return credentials.Save(dir)
}
