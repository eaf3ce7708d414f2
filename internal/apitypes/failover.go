package apitypes

// FailoverRequest is the body of PUT /v1/failover/<service>.
type FailoverRequest struct{ Datacenters []string }
