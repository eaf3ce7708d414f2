// Package httpapi serves the HTTP API under /v1 as Consul's clients know it.
//
// One table (endpoints.go) says for every path which methods it accepts, where a request must
// run, which parameters it has and which handler answers. One middleware (middleware.go) checks
// every request in a fixed order: path, limits, method, parameters, authorization, placement.
// The store forwards a request to another agent if its data is there.
//
// The handlers are in a package for each feature below internal, and handlers.go gives each its part of the
// configuration. Only internal/web turns errors into statuses.
package httpapi
