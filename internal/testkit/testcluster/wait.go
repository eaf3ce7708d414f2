package testcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// Leader is the number of the server that all running servers call leader, or -1.
func (c *Cluster) Leader() int {
	lead := ""
	for _, n := range c.Nodes {
		if !n.Running() || !n.cfg.Server {
			continue
		}
		if l := n.Leader(); l == "" || lead != "" && l != lead {
			return -1
		} else {
			lead = l
		}
	}
	return slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.Running() && n.Addr() != "" && n.Addr() == lead })
}

// WaitLeader waits until all running servers agree on a leader that is running, and gives its
// number.
func (c *Cluster) WaitLeader(limit time.Duration) (lead int) {
	c.t.Helper()
	testutil.Eventually(c.t, limit, 5*time.Millisecond, func() error {
		if lead = c.Leader(); lead < 0 {
			return fmt.Errorf("no leader that all servers agree on")
		}
		return nil
	})
	return lead
}

// WaitVoters waits until all running servers know that raft has n voters, and no other servers.
func (c *Cluster) WaitVoters(n int, limit time.Duration) {
	c.t.Helper()
	testutil.Eventually(c.t, limit, 20*time.Millisecond, func() error {
		if c.Leader() < 0 {
			return fmt.Errorf("no leader")
		}
		for _, node := range c.Nodes {
			if !node.Running() || !node.cfg.Server {
				continue
			}
			servers, _, err := node.RaftConfiguration(context.Background())
			if err != nil {
				return err
			}
			others := slices.DeleteFunc(slices.Clone(servers), func(s berth.Server) bool { return s.Voter })
			if len(servers) != n || len(others) > 0 {
				return fmt.Errorf("%s knows %d servers, %d of them no voters; want %d voters", node.Name, len(servers), len(others), n)
			}
		}
		return nil
	})
}

// checkStates makes sure that running servers reach the same index with the same state.
func (c *Cluster) checkStates() {
	var err error
	for deadline := time.Now().Add(15 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if err = c.compare(); err == nil {
			return
		}
	}
	c.t.Errorf("servers do not agree: %v", err)
}

func (c *Cluster) compare() error {
	var index uint64
	var hash, of string
	for _, n := range c.Nodes {
		if !n.Running() || !n.cfg.Server {
			continue
		}
		i, h := n.StateHash()
		if hash != "" && i != index {
			return fmt.Errorf("%s is at index %d, %s at %d", n.Name, i, of, index)
		}
		if hash != "" && h != hash {
			return fmt.Errorf("%s and %s differ at index %d", n.Name, of, i)
		}
		index, hash, of = i, h, n.Name
	}
	return nil
}
