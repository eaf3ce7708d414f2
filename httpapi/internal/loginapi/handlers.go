// Package loginapi signs a browser in to the web UI. It keeps the codes and sessions in this agent's memory.
package loginapi

import (
	"log/slog"
	"net/http"

	"berth/internal/client"
)

// Config is what the handlers need.
type Config struct {
	Logger       *slog.Logger
	NodeName     string
	UI           bool                     // this agent serves a web UI
	BuiltInUI    bool                     // it is the one that can redeem a code
	Addresses    func() client.Login      // where a browser gets the UI
	AllowsReader func(*http.Request) bool // reports whether a read-only login covers a request
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg    Config
	logins logins
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
