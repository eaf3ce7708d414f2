//go:build linux

package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// compareClusters starts a cluster of each binary, and measures their client agents in turns.
func compareClusters(out io.Writer, o options) error {
	var clusters []*cluster
	for i, s := range o.servers {
		c := &cluster{name: s.name, binary: s.addr, firstPort: o.clusterPort + i*clusterPorts, connections: 200 + o.blocked}
		defer c.stop()
		if err := c.start(); err != nil {
			return err
		}
		clusters = append(clusters, c)
	}
	for i, c := range clusters {
		err := c.secure()
		if err == nil {
			o.servers[i], err = c.client()
		}
		if err != nil {
			return err
		}
	}
	if o.blocked > 0 {
		return blockedAtEach(out, o)
	}
	if err := prepare(o.servers); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "At a client agent of three servers, %d rounds of %v. CPU is in us per request.\n",
		o.rounds, o.length)
	_, _ = fmt.Fprintf(out, "%-20s %-7s %7s %10s %6s %7s %7s %7s %7s %9s %9s %6s\n", "job", "cluster", "clients",
		"per second", "ratio", "p50 ms", "p99 ms", "client", "leader", "follower", "generator", "failed")
	for _, j := range clusterJobs {
		if !o.selects(j) {
			continue
		}
		all, err := inTurns(j, o)
		if err != nil {
			return err
		}
		for i, f := range all {
			_, _ = fmt.Fprintf(out, "%-20s %-7s %7d %10.0f %6.2f %7.2f %7.2f %7.1f %7.1f %9.1f %9.1f %6d\n", j.name,
				o.servers[i].name, j.clients, f.rate, f.ratio, f.p50, f.p99, f.cpu, f.leader, f.follower, f.load, f.failed)
		}
		if o.profiles != "" {
			if err := profile(o.servers[len(o.servers)-1], j, o); err != nil {
				return err
			}
		}
	}
	return nil
}

func blockedAtEach(out io.Writer, o options) error {
	for _, s := range o.servers {
		_, _ = fmt.Fprintf(out, "%s: ", s.name)
		if err := blocked(out, s, o.blocked); err != nil {
			return err
		}
	}
	return nil
}

// profile runs a job once more, and saves CPU profiles of the client, the leader and a follower.
func profile(client server, j job, o options) error {
	const seconds = 3
	var g errgroup.Group
	for role, s := range map[string]server{"client": client, "leader": client.behind[0], "follower": client.behind[1]} {
		g.Go(func() error {
			s.token = managementToken
			data, err := once(s, http.MethodGet, fmt.Sprintf("/debug/pprof/profile?seconds=%d", seconds), "")
			if err != nil {
				return err
			}
			name := strings.ReplaceAll(j.name, " ", "-") + "." + role + ".pprof"
			return os.WriteFile(filepath.Join(o.profiles, name), data, 0o644)
		})
	}
	o.length = seconds * time.Second
	g.Go(func() error {
		_, err := measure(client, j, 0, o)
		return err
	})
	return g.Wait()
}
