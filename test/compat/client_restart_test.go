package compat

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

func TestLock_OutlastsRestarts(t *testing.T) {
	t.Parallel()
	const root = "00000000-0000-4000-8000-00000000aaaa"
	common := []string{
		"-encrypt", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=", "-hcl",
		`acl { enabled = true, default_policy = "deny", tokens { initial_management = "` + root + `" } }`,
	}
	for _, c := range []struct{ name, holder, restarted string }{
		{"client", "client", "client"},
		{"server", "server", "server"},
		{"server behind a client", "client", "server"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			srv := startAgentAs(t, root, "server", "127.0.0.1",
				append(common, "-data-dir", t.TempDir(), "-server", "-bootstrap-expect", "1")...)
			agents := map[string]*agent{"server": srv, "client": startAgentAs(t, root, "client", "127.0.0.1",
				append(common, "-data-dir", t.TempDir(), "-retry-join", fmt.Sprint("127.0.0.1:", srv.serfLAN))...)}
			// Unlike the configured token, a starting agent knows this one only from its data.
			token, _, err := srv.ACL().TokenCreate(
				&api.ACLToken{Policies: []*api.ACLLink{{Name: "global-management"}}}, nil)
			noError(t, err)
			holdThroughRestarts(t, agents[c.holder].clientAs(t, token.SecretID), agents[c.restarted])
		})
	}
}

func holdThroughRestarts(t *testing.T, holder *api.Client, restarted *agent) {
	// Without checks, a slow start that gossip takes for a failure does not end the session.
	session, _, err := holder.Session().CreateNoChecks(&api.SessionEntry{TTL: "1h"}, nil)
	noError(t, err)
	lock, err := holder.LockOpts(&api.LockOptions{
		Key: "leader", Session: session, MonitorRetries: 6000, MonitorRetryTime: 10 * time.Millisecond,
	})
	noError(t, err)
	lost, err := lock.Lock(nil)
	noError(t, err)

	requests := holderRequests(holder, session)
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	for name, request := range requests {
		load.Go(func() {
			for pace := time.Tick(2 * time.Millisecond); ctx.Err() == nil; <-pace {
				if err := request(); err != nil && !api.IsRetryableError(err) {
					t.Errorf("%s: the client would not retry: %v", name, err)
					return
				}
			}
		})
	}
	for range 3 {
		restarted.Await(requests["write"])
		restarted.signal(syscall.SIGUSR2)
		restarted.Start()
	}
	restarted.Await(requests["read"])
	select {
	case <-lost:
		t.Fatal("the holder has given up its lock")
	default:
		noError(t, lock.Unlock())
	}
}

// holderRequests are what a program such as Patroni repeats while it has a lock.
func holderRequests(c *api.Client, session string) map[string]func() error {
	return map[string]func() error{
		"read": func() error {
			pair, _, err := c.KV().Get("leader", nil)
			if err == nil && pair == nil {
				return api.ErrLockNotHeld
			}
			return err
		},
		"renew": func() error {
			entry, _, err := c.Session().Renew(session, nil)
			if err == nil && entry == nil {
				return api.ErrSessionExpired
			}
			return err
		},
		"write": func() error {
			_, err := c.KV().Put(&api.KVPair{Key: "status", Value: []byte("up")}, nil)
			return err
		},
		"register": func() error { return c.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "db"}) },
	}
}
