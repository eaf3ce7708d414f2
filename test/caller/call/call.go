// Package call has what lab.Judge and its clients exchange.
package call

import (
	"fmt"
	"time"
)

// Call is a name that a client sends requests to.
type Call struct {
	Name string
	Port int    // 0: take addresses and ports from the name's SRV records
	Want string // what the service's containers respond: the -name of test/webapp
}

// The resolvers.
const (
	Glibc = "glibc"
	Musl  = "musl"
	SRV   = "SRV" // Go's own
)

// Resolvers are those through which the name is looked up.
func (c Call) Resolvers() []string {
	if c.Port == 0 {
		return []string{SRV}
	}
	return []string{Glibc, Musl}
}

func (c Call) String() string {
	if c.Port == 0 {
		return c.Name + " by SRV"
	}
	return fmt.Sprint(c.Name, ":", c.Port)
}

// Request is a request that was sent, or a lookup that failed.
type Request struct {
	Call
	Via      string // the resolver
	At       time.Time
	Ended    time.Time
	Address  string
	Identity string // of the container that responded
	Error    string

	Nameservers int // in resolv.conf, if the lookup failed
}

// Failed reports whether no container responded.
func (r Request) Failed() bool { return r.Error != "" }

// Misdirected reports whether another service's container responded.
func (r Request) Misdirected() bool { return !r.Failed() && r.Identity != r.Want }
