package agentapi

import (
	"errors"
	"fmt"
	"net/http"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
)

// Join answers PUT /v1/agent/join/<address>.
func (h *Handlers) Join(c *web.Call) (any, error) {
	_, err := h.cfg.Store.Join([]string{c.Tail}, c.Form.Get("wan") != "")
	return nil, err
}

// Leave answers PUT /v1/agent/leave: the agent leaves the cluster and then ends.
func (h *Handlers) Leave(c *web.Call) (any, error) {
	leave := h.cfg.Leave
	if leave == nil {
		leave = h.cfg.Store.Leave
	}
	return nil, leave(c.Ctx) // also stops this server; c.ctx does not end then, because this is a write
}

// ForceLeave answers PUT /v1/agent/force-leave/<node>.
func (h *Handlers) ForceLeave(c *web.Call) (any, error) {
	prune, err := c.Form.Flag("prune")
	if err != nil {
		return nil, berth.Invalid("Invalid value for ?prune")
	}
	return nil, h.cfg.Store.ForceLeave(c.Tail, prune, c.Form.Has("wan"))
}

// Reload answers PUT /v1/agent/reload.
func (h *Handlers) Reload(c *web.Call) (any, error) {
	if h.cfg.Reload == nil {
		return nil, web.StatusError(http.StatusNotFound, "This agent has no configuration to reload")
	}
	return h.cfg.Reload(c.Ctx)
}

// NotifyTest answers PUT /v1/agent/notify/test. A receiver's failure is a result, so that no client repeats the request.
func (h *Handlers) NotifyTest(c *web.Call) (any, error) {
	if h.cfg.SendTest == nil {
		return nil, berth.Invalid("This agent sends no notifications")
	}
	response, err := h.cfg.SendTest(c.Ctx, h.cfg.Self.Datacenter)
	if errors.As(err, new(*berth.InvalidError)) {
		return nil, err
	}
	if err != nil {
		response = err.Error()
	}
	return apitypes.TestNotification{Delivered: err == nil, Response: response}, nil
}

// tokenKinds maps the names that clients use to the kinds of tokens.
func tokenKinds() map[string]string {
	return map[string]string{
		"default": "default", "acl_token": "default",
		"agent": "agent", "acl_agent_token": "agent",
		"agent_recovery": "agent_recovery", "agent_master": "agent_recovery", "acl_agent_master_token": "agent_recovery",
		"replication": "replication", "acl_replication_token": "replication",
		"config_file_service_registration": "config_file_service_registration",
		"dns":                              "dns",
	}
}

// Token answers PUT /v1/agent/token/<kind>.
func (h *Handlers) Token(c *web.Call) (any, error) {
	if h.cfg.Tokens == nil || c.Rights.Off {
		return nil, model.ErrACLDisabled()
	}
	kind := tokenKinds()[c.Tail]
	if kind == "" {
		return nil, web.StatusError(http.StatusNotFound, fmt.Sprintf("Token %q is unknown", c.Tail))
	}
	var body apitypes.AgentTokenRequest
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	return nil, h.cfg.Tokens.SetToken(kind, body.Token)
}
