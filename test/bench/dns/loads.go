//go:build linux

package main

import (
	"fmt"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// What the servers know, and what clients ask for.
const (
	services      = 200 // with three instances each
	externalNames = 1000
	// missNames are too many to come round again in a second, for which unbound keeps a TTL of 0.
	missNames = 200_000
)

// load is a row of the table.
type load struct {
	name    string
	queries func() [][]byte
	traffic traffic
	paced   int  // queries a second at which latency is measured
	changes bool // berth's catalog changes meanwhile
	longer  int  // latency is measured this many times as long, so that one stall cannot decide p99
}

var (
	// Bursts cost the client little, so they show what the server can do.
	udp = traffic{sockets: 8, window: 12}
	// Each query costs the client two system calls, as in dnsperf, which may bound the rate.
	udpSingly = traffic{sockets: 32, window: 1}
	// dnsmasq closes a connection after 100 queries, and serves 20 connections.
	tcpPipelined = traffic{tcp: true, sockets: 10, window: 10, perConn: 100}
	tcpOneQuery  = traffic{tcp: true, sockets: 10, window: 1, perConn: 1}
)

var loads = []load{
	{name: "UDP, A of a service", queries: serviceA, traffic: udp, paced: 20_000},
	{name: "UDP, the same without bursts", queries: serviceA, traffic: udpSingly, paced: 20_000},
	{name: "UDP, SRV", queries: serviceSRV, traffic: udp, paced: 20_000},
	{name: "UDP, cached", queries: cached, traffic: udp, paced: 20_000},
	{name: "UDP, all forwarded", queries: misses, traffic: udp, paced: 5000},
	{name: "TCP, pipelined", queries: serviceA, traffic: tcpPipelined, paced: 5000},
	{name: "TCP, a connection for each query", queries: serviceA, traffic: tcpOneQuery, paced: 1000},
	{name: "containers", queries: containers, traffic: udp, paced: 20_000, changes: true, longer: 8},
}

func query(name string, qtype uint16) []byte {
	packet := []byte{0, 0, wire.FlagRD >> 8, 0, 0, 1, 0, 0, 0, 0, 0, 0}
	packet, _ = wire.AppendName(packet, name) // all names here are valid
	return wire.Put16(wire.Put16(packet, qtype), dns.ClassINET)
}

// numbered asks for the addresses of n names.
func numbered(format string, n int) (queries [][]byte) {
	for i := range n {
		queries = append(queries, query(fmt.Sprintf(format, i), dns.TypeA))
	}
	return queries
}

func serviceA() [][]byte   { return numbered("svc%d.service.consul", 1) }
func serviceSRV() [][]byte { return [][]byte{query("_svc0._tcp.service.consul", dns.TypeSRV)} }
func cached() [][]byte     { return numbered("name%d.example", externalNames) }
func misses() [][]byte     { return numbered("n%d.miss", missNames) }

// containers asks as getaddrinfo does with "search corp.example service.consul" and ndots:2: A and
// AAAA for each name, and the search domains first. Two queries in twenty are forwarded.
func containers() (queries [][]byte) {
	lookUp := func(format string, n int) {
		name := fmt.Sprintf(format, n)
		queries = append(queries, query(name, dns.TypeA), query(name, dns.TypeAAAA))
	}
	for i := range missNames / 10 {
		for j := range 2 {
			short := (2*i + j) % services
			lookUp("svc%d.corp.example", short)
			lookUp("svc%d.service.consul", short)
			lookUp("svc%d.service.consul", (7*i+j)%services)
		}
		lookUp("name%d.example.corp.example", i%externalNames)
		lookUp("name%d.example.service.consul", i%externalNames)
		lookUp("name%d.example", i%externalNames)
		lookUp("n%d.cdn.miss", i)
	}
	return queries
}
