package agentapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/choice"
	"berth/internal/text/servicename"
)

// agentHealth is an instance of this host with the worst status among its checks and those of the node.
type agentHealth struct {
	AggregatedStatus string
	Service          *apitypes.AgentService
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
func (h *Handlers) localHealth(c *web.Call, s *berth.ServiceInstance) *agentHealth {
	health := &agentHealth{Service: model.NewAgentService(s, h.cfg.Self.Datacenter)}
	var deciding []*berth.Check
	for _, owner := range []string{s.ID, ""} {
		for _, k := range h.cfg.AgentIndex.ChecksOf(owner) {
			deciding = append(deciding, k)
			health.Checks = append(health.Checks, &agentHealthCheck{Node: k.Node, CheckID: k.CheckID, Name: k.Name, Status: k.Status, Notes: k.Notes,
				Output: k.Output, ServiceID: k.ServiceID, ServiceName: k.ServiceName, ServiceTags: k.ServiceTags, ExposedPort: k.ExposedPort,
				CreateIndex: k.CreateIndex, ModifyIndex: k.ModifyIndex})
		}
	}
	health.AggregatedStatus = aggregate(deciding)
	return health
}

// aggregate returns the worst status: maintenance, critical, warning or passing.
func aggregate(checks []*berth.Check) string {
	if slices.ContainsFunc(checks, choice.IsMaintenance) {
		return berth.StatusMaint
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
func answerHealth(c *web.Call, status int, reason string, value any) *web.Reply {
	c.Writer.Header().Set("X-Consul-Reason", reason)
	if c.Form.Get("format") == "text" || c.Form.Get("format") == "" && strings.HasPrefix(c.RequestHeader("Accept"), "text/plain") {
		return &web.Reply{Status: status, ContentType: "text/plain", Body: []byte(reason)}
	}
	return &web.Reply{Status: status, Value: value}
}

// HealthByID answers GET /v1/agent/health/service/id/<id>.
func (h *Handlers) HealthByID(c *web.Call) (any, error) {
	s := model.LocalService(h.cfg.AgentIndex, c.Tail)
	if s == nil {
		return answerHealth(c, http.StatusNotFound, fmt.Sprintf("ServiceId %s not found", c.Tail), &agentHealth{AggregatedStatus: berth.StatusCritical}), nil
	}
	if err := h.mayLocal(c, acl.Read, c.Tail); err != nil {
		return nil, err
	}
	health := h.localHealth(c, s)
	return answerHealth(c, healthStatus(health.AggregatedStatus), health.AggregatedStatus, health), nil
}

// HealthByName answers GET /v1/agent/health/service/name/<name>.
func (h *Handlers) HealthByName(c *web.Call) (any, error) {
	found := []*agentHealth{}
	worst := berth.StatusPassing
	for _, s := range h.localServicesNamed(c, c.Tail) {
		health := h.localHealth(c, s)
		found = append(found, health)
		if model.Severity[health.AggregatedStatus] > model.Severity[worst] {
			worst = health.AggregatedStatus
		}
	}
	if len(found) == 0 {
		return answerHealth(c, http.StatusNotFound, fmt.Sprintf("ServiceName %s Not Found", c.Tail), found), nil
	}
	return answerHealth(c, healthStatus(worst), worst, found), nil
}

// localServicesNamed returns this host's instances of a service. Like the catalog, it falls back
// to the one service that was registered under another spelling of name.
func (h *Handlers) localServicesNamed(c *web.Call, name string) []*berth.ServiceInstance {
	if exact := h.cfg.AgentIndex.ServicesNamed(name); len(exact) > 0 {
		return exact
	}
	renamed := web.Where(h.cfg.Agent.Services(), func(s *berth.ServiceInstance) bool {
		return servicename.Matches(s, name) && c.Reads(acl.Service, s.Name)
	})
	if slices.ContainsFunc(renamed, func(s *berth.ServiceInstance) bool { return s.Name != renamed[0].Name }) {
		return nil
	}
	return renamed
}
