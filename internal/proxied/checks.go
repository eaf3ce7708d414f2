package proxied

import "berth"

// PortCheckID identifies an instance's check of its proxy's port.
func PortCheckID(serviceID string) string { return "proxy-port:" + serviceID }

// RouteCheckID identifies an instance's check with the state of its proxy's container.
func RouteCheckID(serviceID string) string { return berth.DockerCheckPrefix + serviceID + ":proxy" }

// ServiceCheckID identifies an instance's alias of its proxy's own service.
func ServiceCheckID(serviceID string) string { return "proxy-service:" + serviceID }

// ChecksProxy reports whether a check is that of a proxy's port or route. If the proxy is a container, the Notes then have
// its name, a blank and its ID.
func ChecksProxy(c *berth.Check) bool {
	return c.CheckID == PortCheckID(c.ServiceID) || c.CheckID == RouteCheckID(c.ServiceID)
}
