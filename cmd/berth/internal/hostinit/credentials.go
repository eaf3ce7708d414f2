package hostinit

import (
	"cmp"
	"context"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/text/textfile"
)

// lostCredentials reports whether this host had a certificate that is gone.
func (h *host) lostCredentials() bool {
	keyless := h.file != "" && !h.file.Has("encrypt") && h.ownKey() == ""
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
func (j *joiner) planCertificate(p *plan, t jointoken.Token, c enroll.Cluster) {
	key := hostcert.NewKey()
	if c.KeyListed {
		key = j.host.credentials.Key
	}
	request := j.request()
	request.CSR, request.Addr = key.Request(), p.cfg.Addrs.Advertise
	p.certify = func(ctx context.Context) (*hostcert.Credentials, error) {
		grant, err := enroll.Certify(ctx, t, request)
		return &hostcert.Credentials{Key: key, Grant: grant}, err
	}
	if !c.KeyListed {
		p.uncertify = func(ctx context.Context) error { return enroll.Withdraw(ctx, t, request) }
	} else if j.server && j.host.certifiedAsClient() {
		p.uncertify = func(ctx context.Context) error {
			request.Server = false
			_, err := enroll.Certify(ctx, t, request)
			return err
		}
	}
}

// keyringKey is the primary key in the data directory, which wins over the option encrypt.
func (h *host) keyringKey() string {
	root, err := hostfs.OpenRoot(h.dataDir)
	if err != nil {
		return ""
	}
	defer func() { _ = root.Close() }()
	var keys []string
	// Not Load: a keyring with stale checksums would count as none, and be replaced.
	text, _ := root.ReadFile(datadir.LANKeyring.Name) // none: no key
	if textfile.DecodeJSON(text, &keys) != nil || len(keys) == 0 {
		return ""
	}
	return keys[0]
}

// ownKey is the gossip key of a host without a certificate, or "".
func (h *host) ownKey() string {
	if h.credentials != nil {
		return ""
	}
	return cmp.Or(h.keyringKey(), h.cfg.Store.EncryptKey)
}
