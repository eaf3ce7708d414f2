package httpapi

import (
	"context"
	"net/http"

	"berth"
	"berth/internal/acl"
	"berth/internal/join/hostcert"
)

// Certificates manages the host certificates of a cluster.
type Certificates interface {
	Status() hostcert.Status
	Enable(context.Context) (hostcert.Status, error) // takes the next step of a conversion
	Rotate(context.Context) error                    // replaces the gossip key
	RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error)
}

// headerTokenHash stands for the token of a request that a server passes to a client agent. The server port removes
// it from all that it receives.
const headerTokenHash = "X-Berth-Token-Hash"

var errNoCertificates = httpError(http.StatusNotFound, "this store has no host certificates")

// certificatesList answers GET /v1/operator/certificates.
func certificatesList(c *call) (any, error) {
	if c.s.cfg.Certificates == nil {
		return nil, errNoCertificates
	}
	status := c.s.cfg.Certificates.Status()
	status.Hosts = visible(c, status.Hosts, func(h hostcert.Listed) bool { return c.reads(acl.Node, h.Node) })
	return status, nil
}

// certificatesEnable answers POST /v1/operator/certificates.
func certificatesEnable(c *call) (any, error) {
	if c.s.cfg.Certificates == nil {
		return nil, errNoCertificates
	}
	if c.s.cfg.Store.ACLMode() == berth.ACLOff && c.s.cfg.Certificates.Status().Stage == hostcert.StageOff {
		return nil, berth.Invalid("no host could be added afterwards, because join tokens need ACLs: " +
			"first set acl.enabled on the servers, as in docs/access-control.md")
	}
	return c.s.cfg.Certificates.Enable(c.ctx)
}

// keyringRotate answers POST /v1/operator/keyring/rotate.
func keyringRotate(c *call) (any, error) {
	if c.s.cfg.Certificates == nil {
		return nil, errNoCertificates
	}
	certs := c.s.cfg.Certificates
	before := certs.Status().Authority
	if err := certs.Rotate(c.ctx); err != nil {
		return nil, err
	}
	return hostcert.Rotation{NewAuthority: certs.Status().Authority != before}, nil
}
