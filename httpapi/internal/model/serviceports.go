package model

import (
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/dropin/consulservice"
)

// SetDefaultPort reduces the named ports of a registration to one, and warns the client of the loss.
func (rules *CatalogRules) SetDefaultPort(c *web.Call, port *int, ports []berth.ServicePort) error {
	warning, err := consulservice.SetPort(port, ports)
	if warning != "" {
		c.Writer.Header().Set(web.HeaderWarning, warning)
		if rules.portsLogged.Allow(time.Now(), time.Minute) { // Consul's clients do not show that header
			rules.cfg.Logger.Warn("a registration has several ports", "port", *port, "detail", warning)
		}
	}
	return err
}
