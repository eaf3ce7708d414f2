package web

import "net/http"

// ErrorStatus returns the status that the client gets for an error, be it this agent's or a forwarded one.
//
// Consul's Go client and Patroni retry only 500, and give up their locks at a 503. So 503 is left to requests that
// Consul does not have: those for another node's agent, and for the lists of problems and failovers.
func (c *Call) ErrorStatus(status int) int {
	if status != http.StatusServiceUnavailable {
		return status
	}
	if p := c.Endpoint; p != nil {
		if p.Place == OnLeaderOrAgent || p.Place == OnNode && (c.Form.Get("node") != "" || c.Arrived()) {
			return status
		}
	}
	return http.StatusInternalServerError
}
