// Package dnsproxy is the DNS server of a host. It answers names of the catalog from local memory, static records and hosts
// files from the configuration, and all other names from upstreams, with a cache.
//
// New binds, Run answers, CatalogChanged makes kept answers stale. This package serves, and query.go has the way of a query.
// internal/resolve decides where a name leads, and internal/response packs and stores the result. DESIGN.md says what
// clients get when things fail.
package dnsproxy
