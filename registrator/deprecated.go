package registrator

import "berth/registrator/labels"

// Values of the options Profile, Deregister, AddressMode and AddressFamily.
//
// Deprecated: use the strings, which docs/reference/config.md lists.
const (
	ProfileNative      = "native"
	ProfileRegistrator = labels.ProfileRegistrator

	DeregisterAlways    = labels.DeregisterAlways
	DeregisterOnSuccess = labels.DeregisterOnSuccess
	DeregisterNever     = labels.DeregisterNever

	AddressPublished = "published"
	AddressInternal  = "internal"
	AddressAuto      = "auto"

	FamilyIPv4       = "ipv4"
	FamilyIPv6       = "ipv6"
	FamilyDual       = "dual"
	FamilyPreferIPv6 = "prefer-ipv6"
)

// Reasons why a container or a port is not registered.
//
// Deprecated: use the strings, which are part of the response of /v1/agent/explain.
const (
	ReasonNotRunning   = labels.ReasonNotRunning
	ReasonNoPorts      = "no-ports"
	ReasonNotPublished = "not-published"
	ReasonIgnored      = "ignored-by-key"
	ReasonExplicit     = "explicit-no-name"
	ReasonConstraint   = "constraint"
	ReasonLoopback     = "loopback-only"
	ReasonNoAddress    = "no-address"
	ReasonBadID        = "bad-id"
	ReasonName         = "name-not-allowed"
	ReasonDuplicate    = labels.ReasonDuplicate
	ReasonFlapping     = labels.ReasonFlapping
	ReasonOneOff       = "oneoff"
	ReasonKubernetes   = "k8s"
	ReasonNomad        = "nomad"
	ReasonTooMuch      = "too-much"
	ReasonError        = labels.ReasonError
)
