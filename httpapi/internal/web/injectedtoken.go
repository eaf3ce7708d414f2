package web

import (
	"context"
	"net/http"
)

// InjectedToken is a token that this agent adds to the requests of a client, which does not get the secret.
type InjectedToken struct {
	Token    func(*http.Request) string // "": there is none now
	ReadOnly bool
}

type injectedTokenKey struct{}

// WithInjectedToken marks the context of a request into which this agent has injected a token.
func WithInjectedToken(ctx context.Context, t *InjectedToken) context.Context {
	return context.WithValue(ctx, injectedTokenKey{}, t)
}

// InjectedTokenOf returns the token that was injected into a request, or nil.
func InjectedTokenOf(ctx context.Context) *InjectedToken {
	t, _ := ctx.Value(injectedTokenKey{}).(*InjectedToken)
	return t
}
