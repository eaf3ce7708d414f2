package agentapi

import (
	"encoding/json"
	"fmt"
	"reflect"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/limits"
)

// serviceBody is a service definition as clients send it: with Consul's snake_case aliases, and with
// members for the service mesh, which have no effect.
type serviceBody struct {
	berth.ServiceDefinition
	serviceAliases
	Check    *checkBody
	Checks   []*checkBody
	Proxy    json.RawMessage
	Connect  json.RawMessage
	Locality json.RawMessage
}

type serviceAliases struct {
	TaggedAddresses2   map[string]berth.ServiceAddress `json:"tagged_addresses"`
	EnableTagOverride2 *bool                           `json:"enable_tag_override"`
	SocketPath2        *string                         `json:"socket_path"`
	SidecarService     json.RawMessage                 `json:"SidecarService"`
	SidecarService2    json.RawMessage                 `json:"sidecar_service"`
}

func (b *serviceBody) definition() (*berth.ServiceDefinition, error) {
	d := b.ServiceDefinition
	a := &b.serviceAliases
	if a.TaggedAddresses2 != nil {
		d.TaggedAddresses = a.TaggedAddresses2
	}
	override(&d.EnableTagOverride, a.EnableTagOverride2)
	override(&d.SocketPath, a.SocketPath2)
	var err error
	if b.Check != nil {
		if d.Check, err = b.Check.definition(); err != nil {
			return nil, err
		}
		if reflect.ValueOf(*d.Check).IsZero() { // clients send "Check": {} for no check
			d.Check = nil
		}
	}
	for _, c := range b.Checks {
		if c == nil {
			continue
		}
		def, err := c.definition()
		if err != nil {
			return nil, err
		}
		d.Checks = append(d.Checks, def)
	}
	if err := limits.CheckInstance(d.Tags, len(d.AllChecks())); err != nil {
		return nil, web.OverLimit(err)
	}
	return &d, nil
}

// checkBody is a check definition as clients send it.
type checkBody struct {
	berth.CheckDefinition
	checkAliases
	CheckID      string
	Args         []string
	H2PingUseTLS *bool // absent is true
	ProxyHTTP    string
	ProxyGRPC    string
	// Only sources inside the agent may set these: clients get the error for an unknown member.
	Passive json.RawMessage
	Type    json.RawMessage
	Output  json.RawMessage
	Until   json.RawMessage
	By      json.RawMessage
	Backend json.RawMessage
}

type checkAliases struct {
	Args2                   []string          `json:"script_args"`
	ServiceID2              *string           `json:"service_id"`
	DockerContainerID2      *string           `json:"docker_container_id"`
	TLSServerName2          *string           `json:"tls_server_name"`
	TLSSkipVerify2          *bool             `json:"tls_skip_verify"`
	TCPUseTLS2              *bool             `json:"tcp_use_tls"`
	GRPCUseTLS2             *bool             `json:"grpc_use_tls"`
	H2PingUseTLS2           *bool             `json:"h2ping_use_tls"`
	DisableRedirects2       *bool             `json:"disable_redirects"`
	AcceptStatus2           *berth.StatusList `json:"accept_status"`
	OutputMaxSize2          *int              `json:"output_max_size"`
	SuccessBeforePassing2   *int              `json:"success_before_passing"`
	FailuresBeforeWarning2  *int              `json:"failures_before_warning"`
	FailuresBeforeCritical2 *int              `json:"failures_before_critical"`
	AliasNode2              *string           `json:"alias_node"`
	AliasService2           *string           `json:"alias_service"`
	OSService2              *string           `json:"os_service"`
	Deregister2             *berth.Duration   `json:"deregister_critical_service_after"`
}

func (b *checkBody) definition() (*berth.CheckDefinition, error) {
	d := b.CheckDefinition
	for name, v := range map[string]json.RawMessage{
		"Passive": b.Passive, "Type": b.Type, "Output": b.Output, "Until": b.Until, "By": b.By, "Backend": b.Backend,
	} {
		if v != nil {
			return nil, berth.Invalid(fmt.Sprintf("%sjson: unknown field %q", web.DecodeFailed, name))
		}
	}
	a := &b.checkAliases
	if d.ID == "" {
		d.ID = b.CheckID
	}
	for _, args := range [][]string{b.Args, a.Args2} {
		if len(args) > 0 {
			d.ScriptArgs = args
		}
	}
	override(&d.ServiceID, a.ServiceID2)
	override(&d.DockerContainerID, a.DockerContainerID2)
	override(&d.TLSServerName, a.TLSServerName2)
	override(&d.TLSSkipVerify, a.TLSSkipVerify2)
	override(&d.TCPUseTLS, a.TCPUseTLS2)
	override(&d.GRPCUseTLS, a.GRPCUseTLS2)
	override(&d.DisableRedirects, a.DisableRedirects2)
	override(&d.AcceptStatus, a.AcceptStatus2)
	override(&d.OutputMaxSize, a.OutputMaxSize2)
	override(&d.SuccessBeforePassing, a.SuccessBeforePassing2)
	override(&d.FailuresBeforeWarning, a.FailuresBeforeWarning2)
	override(&d.FailuresBeforeCritical, a.FailuresBeforeCritical2)
	override(&d.AliasNode, a.AliasNode2)
	override(&d.AliasService, a.AliasService2)
	override(&d.OSService, a.OSService2)
	override(&d.DeregisterCriticalServiceAfter, a.Deregister2)
	d.H2PingUseTLS = d.H2PING != ""
	if d.H2PING != "" {
		override(&d.H2PingUseTLS, b.H2PingUseTLS)
		override(&d.H2PingUseTLS, a.H2PingUseTLS2)
	}
	return &d, nil
}

func override[T any](dst *T, v *T) {
	if v != nil {
		*dst = *v
	}
}
