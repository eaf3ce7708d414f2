package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/text/servicename"
)

// agentHealth is an instance of this host with the worst status among its checks and those of the node.
type agentHealth struct {
	AggregatedStatus string
	Service          *agentService
	Checks           []*agentHealthCheck
}

// agentHealthCheck is a check as Consul writes it for these endpoints only: the definition has all its
// members, and they are empty.
type agentHealthCheck struct {
	Node        string
	CheckID     string
	Name        string
	Status      string
	Notes       string
	Output      string
	ServiceID   string
	ServiceName string
	ServiceTags []string
	Type        string
	ExposedPort int
	Definition  emptyDefinition
	CreateIndex uint64
	ModifyIndex uint64
}

type emptyDefinition struct {
	Interval                       berth.Duration
	Timeout                        berth.Duration
	DeregisterCriticalServiceAfter berth.Duration
	HTTP                           string
	Header                         map[string][]string
	Method                         string
	Body                           string
	TLSServerName                  string
	TLSSkipVerify                  bool
	TCP                            string
	TCPUseTLS                      bool
	UDP                            string
	GRPC                           string
	OSService                      string
	GRPCUseTLS                     bool
}

// localHealth returns an instance with its checks, followed by those of the node.
func localHealth(c *call, s *berth.ServiceInstance) *agentHealth {
	h := &agentHealth{Service: newAgentService(s, c.s.cfg.Self.Datacenter)}
	var deciding []*berth.Check
	for _, owner := range []string{s.ID, ""} {
		for _, k := range c.agentLookup().ChecksOf(owner) {
			deciding = append(deciding, k)
			h.Checks = append(h.Checks, &agentHealthCheck{Node: k.Node, CheckID: k.CheckID, Name: k.Name, Status: k.Status, Notes: k.Notes,
				Output: k.Output, ServiceID: k.ServiceID, ServiceName: k.ServiceName, ServiceTags: k.ServiceTags, ExposedPort: k.ExposedPort,
				CreateIndex: k.CreateIndex, ModifyIndex: k.ModifyIndex})
		}
	}
	h.AggregatedStatus = aggregate(deciding)
	return h
}

// aggregate returns the worst status: maintenance, critical, warning or passing.
func aggregate(checks []*berth.Check) string {
	for _, k := range checks {
		if k.CheckID == berth.NodeMaintenanceCheckID || strings.HasPrefix(k.CheckID, berth.ServiceMaintenancePrefix) {
			return berth.StatusMaint
		}
	}
	return berth.WorstStatus(checks)
}

// healthStatus returns the HTTP status for a check status.
func healthStatus(state string) int {
	switch state {
	case berth.StatusPassing:
		return http.StatusOK
	case berth.StatusWarning:
		return http.StatusTooManyRequests
	}
	return http.StatusServiceUnavailable
}

// answerHealth answers with value, or with reason alone for clients that ask for text.
func answerHealth(c *call, status int, reason string, value any) *reply {
	c.w.Header().Set("X-Consul-Reason", reason)
	if c.form.get("format") == "text" || c.form.get("format") == "" && strings.HasPrefix(c.header("Accept"), "text/plain") {
		return &reply{status: status, contentType: "text/plain", body: []byte(reason)}
	}
	return &reply{status: status, value: value}
}

// agentHealthByID answers GET /v1/agent/health/service/id/<id>.
func agentHealthByID(c *call) (any, error) {
	s := localService(c, c.tail)
	if s == nil {
		return answerHealth(c, http.StatusNotFound, fmt.Sprintf("ServiceId %s not found", c.tail), &agentHealth{AggregatedStatus: berth.StatusCritical}), nil
	}
	if err := c.mayLocal(acl.Read, c.tail); err != nil {
		return nil, err
	}
	h := localHealth(c, s)
	return answerHealth(c, healthStatus(h.AggregatedStatus), h.AggregatedStatus, h), nil
}

// agentHealthByName answers GET /v1/agent/health/service/name/<name>.
func agentHealthByName(c *call) (any, error) {
	found := []*agentHealth{}
	worst := berth.StatusPassing
	for _, s := range localServicesNamed(c, c.tail) {
		h := localHealth(c, s)
		found = append(found, h)
		if severity[h.AggregatedStatus] > severity[worst] {
			worst = h.AggregatedStatus
		}
	}
	if len(found) == 0 {
		return answerHealth(c, http.StatusNotFound, fmt.Sprintf("ServiceName %s Not Found", c.tail), found), nil
	}
	return answerHealth(c, healthStatus(worst), worst, found), nil
}

// localServicesNamed returns this host's instances of a service. Like the catalog, it falls back
// to the one service that was registered under another spelling of name.
func localServicesNamed(c *call, name string) []*berth.ServiceInstance {
	if exact := c.agentLookup().ServicesNamed(name); len(exact) > 0 {
		return exact
	}
	renamed := where(c.s.cfg.Agent.Services(), func(s *berth.ServiceInstance) bool {
		return servicename.Matches(s, name) && c.reads(acl.Service, s.Name)
	})
	if slices.ContainsFunc(renamed, func(s *berth.ServiceInstance) bool { return s.Name != renamed[0].Name }) {
		return nil
	}
	return renamed
}
