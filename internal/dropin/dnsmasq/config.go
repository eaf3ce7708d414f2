// Package dnsmasq reads dnsmasq's configuration files, and says what they mean for an agent that
// replaces both dnsmasq and the Consul agent behind it. Where versions differ, it follows 2.90.
package dnsmasq

import (
	"net/netip"
	"time"
)

// Config is the content of all files. It is read-only after Load.
type Config struct {
	Files    []string // files and directories that were read, in order
	Stamps   []string // of each of Files, from before it was read
	Warnings []string // each with file and line
	Listen   Listen
	Tuning   Tuning

	Servers      []string // default upstreams as ip#port[@source], in addition to ResolvFile's
	ResolvFile   string   // "": none
	Domains      Domains
	Groups       []Group // by Match.Group
	DomainNeeded bool
	BogusPriv    bool
	FilterTypes  []uint16 // queries of these types are not forwarded
	Filter       Filter

	HostsFiles []string
	LocalTTL   uint32
	data       localData
}

// Group has the upstreams of one or more domains.
type Group struct {
	Pattern string // the first that uses them
	Servers []string
}

// Tuning has the settings for which berth has keys of its own. Zero means that the files are silent.
type Tuning struct {
	StrictOrder, AllServers bool
	LogQueries              bool
	CacheSize               int // -1: no cache
	NoNegCache              bool
	MinTTL, MaxTTL, Stale   time.Duration
	MinPort, MaxPort        int
	ForwardMax, MaxTCP      int
}

// Agent is what Load needs to know about the agent that takes dnsmasq's place.
type Agent struct {
	Hostname  string
	Domains   []string // of the catalog
	Port      int      // on which it answers as Consul did
	Recursors bool     // it has upstreams in its own configuration, as Consul may have had
	// IsOwn reports whether an address that is not a loopback address belongs to this host.
	IsOwn func(netip.Addr) bool
	// Lookup resolves the host name of a server. If it is nil, such servers are left out.
	Lookup func(host string) ([]netip.Addr, error)
}

// Load reads files and directories in order. problems has file and line of all that is wrong.
func Load(paths []string, agent Agent) (c *Config, problems []string) {
	p := newParser(agent)
	for _, path := range paths {
		if err := p.readPath(path); err != nil {
			p.problems = append(p.problems, "dnsmasq_conf: "+err.Error())
		}
		if p.stopped {
			return nil, p.problems
		}
	}
	p.warnOfUnreadDirectory(paths)
	return p.finish()
}
