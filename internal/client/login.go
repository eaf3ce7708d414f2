package client

import "time"

// PathLogin is where `berth ui` gets a login, and where the web UI redeems and ends it.
const PathLogin = "/v1/internal/ui/login"

// How long the code of a login can be redeemed, and how long its session lasts by default and at most.
const (
	LoginCodeTTL    = 5 * time.Minute
	LoginDefaultTTL = time.Hour
	LoginMaxTTL     = 24 * time.Hour
)

// Login says where an agent serves its web UI, and how to sign in.
type Login struct {
	Code   string // works once; "" if the UI needs no login, or cannot use one
	Server bool
	Host   string // the agent's address in the cluster
	Local  string // scheme://address:port on the agent's host, or ""
	Remote string // the same for other hosts, or ""
}
