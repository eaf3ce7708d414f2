package operatorapi

import (
	"net/http"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/join/hostcert"
)

var errNoCertificates = web.StatusError(http.StatusNotFound, "this store has no host certificates")

// CertificatesList answers GET /v1/operator/certificates.
func (h *Handlers) CertificatesList(c *web.Call) (any, error) {
	if h.cfg.Certificates == nil {
		return nil, errNoCertificates
	}
	status := h.cfg.Certificates.Status()
	status.Hosts = web.Visible(c, status.Hosts, func(h hostcert.Listed) bool { return c.Reads(acl.Node, h.Node) })
	return status, nil
}

// CertificatesEnable answers POST /v1/operator/certificates.
func (h *Handlers) CertificatesEnable(c *web.Call) (any, error) {
	if h.cfg.Certificates == nil {
		return nil, errNoCertificates
	}
	if h.cfg.Store.ACLMode() == berth.ACLOff && h.cfg.Certificates.Status().Stage == hostcert.StageOff {
		return nil, berth.Invalid("no host could be added afterwards, because join tokens need ACLs: " +
			"first set acl.enabled on the servers, as in docs/reference/by-hand.md#enable-acls")
	}
	return h.cfg.Certificates.Enable(c.Ctx)
}

// KeyringRotate answers POST /v1/operator/keyring/rotate.
func (h *Handlers) KeyringRotate(c *web.Call) (any, error) {
	if h.cfg.Certificates == nil {
		return nil, errNoCertificates
	}
	certs := h.cfg.Certificates
	before := certs.Status().Authority
	if err := certs.Rotate(c.Ctx); err != nil {
		return nil, err
	}
	return hostcert.Rotation{NewAuthority: certs.Status().Authority != before}, nil
}
