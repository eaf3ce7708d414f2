// Package engine is the registrator's only user of Docker's library. It finds the engine, Docker or Podman, and turns its
// responses and events into plain types. What differs between engines and their versions ends here, as far as it can.
//
// A Connector makes a Client for each connection. Clock converts the engine's timestamps, which have no reliable order.
package engine
