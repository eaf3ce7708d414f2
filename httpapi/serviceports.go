package httpapi

import (
	"time"

	"berth"
	"berth/internal/dropin/consulservice"
)

// setDefaultPort reduces the named ports of a registration to one, and warns the client of the loss.
func (c *call) setDefaultPort(port *int, ports []berth.ServicePort) error {
	warning, err := consulservice.SetPort(port, ports)
	if warning != "" {
		c.w.Header().Set(headerWarning, warning)
		if c.s.portsLogged.Allow(time.Now(), time.Minute) { // Consul's clients do not show that header
			c.s.log.Warn("a registration has several ports", "port", *port, "detail", warning)
		}
	}
	return err
}
