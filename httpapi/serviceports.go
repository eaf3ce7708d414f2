package httpapi

import (
	"berth"
	"berth/internal/consulservice"
)

// setDefaultPort reduces the named ports of a registration to one, and warns the client of the loss.
func (c *call) setDefaultPort(port *int, ports []berth.ServicePort) error {
	warning, err := consulservice.SetPort(port, ports)
	if warning != "" {
		c.w.Header().Set(headerWarning, warning)
	}
	return err
}
