package web

// Verbs for Config.Authorizer.
const (
	VerbRead  = "read"
	VerbWrite = "write"
	VerbList  = "list"
)

// AskAuthorizer asks Config.Authorizer, if there is one.
func (c *Call) AskAuthorizer(resource, verb, name string) error {
	if c.shared.cfg.Authorizer == nil {
		return nil
	}
	return c.shared.cfg.Authorizer(c.Ctx, c.Secret, resource, verb, name)
}

// HasAuthorizer reports whether the server has an authorizer besides ACLs.
func (c *Call) HasAuthorizer() bool { return c.shared.cfg.Authorizer != nil }
