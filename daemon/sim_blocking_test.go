package daemon_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// reply is a response of the API, and how long it took on the simulated clock.
type reply struct {
	*httptest.ResponseRecorder
	path string
	took time.Duration
}

func (r reply) String() string {
	return fmt.Sprintf("%s after %v: %d %v %.200s", r.path, r.took, r.Code, r.Header(), r.Body)
}

// begin sends a GET, and does not wait for its reply.
func (h *host) begin(path string) <-chan reply {
	done, api, began := make(chan reply, 1), h.agent().API, time.Now()
	r := httptest.NewRequestWithContext(h.c.t.Context(), http.MethodGet, "http://localhost"+path, nil)
	r.RemoteAddr = "127.0.0.1:1"
	r.Header.Set("X-Consul-Token", h.token)
	go func() {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		done <- reply{w, h.label + path, time.Since(began)}
	}()
	return done
}

// watch begins a blocking query at the present index of a path, which has a query string.
func (h *host) watch(path string, wait time.Duration) <-chan reply {
	h.c.t.Helper()
	now := <-h.begin(path)
	testutil.NoError(h.c.t, expect(now.Code == http.StatusOK, "%v", now))
	return h.begin(fmt.Sprintf("%s&index=%s&wait=%v", path, now.Header().Get("X-Consul-Index"), wait))
}

// watched has a read that a client's replica can serve, and one that only servers can.
var watched = []string{"/v1/health/service/web?", "/v1/kv/k?"}

func (h *host) writeWatched(port int) {
	h.c.t.Helper()
	h.mustPut("/v1/kv/k", fmt.Sprint(port))
	h.mustPut("/v1/catalog/register", fmt.Sprintf(`{"Node":"ext","Address":%q,"Service":{"Service":"web","Port":%d}}`, externalIP, port))
}

const managementToken = "a0000000-0000-4000-8000-000000000001"

// startGuarded is start with access control. All requests have the management token.
func (c *cluster) startGuarded(servers, clients int) {
	c.prepare(servers, clients)
	for _, h := range c.hosts() {
		h.token = managementToken
		h.set(settings{"acl": settings{
			"enabled": true, "default_policy": "deny", "tokens": settings{"initial_management": managementToken},
		}})
	}
	each(c.hosts(), (*host).start)
	c.within(usual, c.whole)
}

// endOnTime wants blocking queries to end when their wait is over. An agent adds up to a sixteenth.
func (c *cluster) endOnTime(wait time.Duration, queries []<-chan reply) {
	c.t.Helper()
	for _, done := range queries {
		if r := <-done; r.Code != http.StatusOK || r.took < wait || r.took > wait+wait/16+time.Second/2 {
			c.t.Errorf("want 200 after %v: %v", wait, r)
		}
	}
}

func TestBlockingQuery_KeepsItsDeadlineWhenTheLeaderIsLost(t *testing.T) {
	simulateEach(t, map[string]func(*host){"killed": (*host).kill, "powered off": (*host).powerOff},
		func(c *cluster, lose func(*host)) {
			const wait = 40 * time.Second
			c.prepare(3, 1)
			for _, h := range c.servers {
				h.set(settings{"default_query_time": wait.String()})
			}
			each(c.hosts(), (*host).start)
			c.within(usual, c.whole)
			leader := c.leader()
			leader.writeWatched(80)
			time.Sleep(5 * time.Second)
			var queries []<-chan reply
			for _, h := range []*host{c.clients[0], c.follower()} {
				for _, path := range watched {
					queries = append(queries, h.watch(path, wait), h.watch(path+"consistent", wait), h.watch(path, 0))
				}
			}
			time.Sleep(wait / 2)
			lose(leader)
			c.endOnTime(wait, queries)
		})
}

func TestBlockingQuery_KeepsItsDeadlineWhileItsTokenIsEdited(t *testing.T) {
	simulate(t, func(c *cluster) {
		const wait = 10 * time.Second
		c.startGuarded(1, 1)
		server := c.servers[0]
		server.writeWatched(80)
		token := `{"AccessorID":"a0000000-0000-4000-8000-000000000002","SecretID":"a0000000-0000-4000-8000-000000000003",
			"Policies":[{"Name":"global-management"}],"Description":"%d"}`
		server.mustPut("/v1/acl/token", fmt.Sprintf(token, 0))
		time.Sleep(time.Second)
		var queries []<-chan reply
		for _, h := range c.hosts() {
			h.token = "a0000000-0000-4000-8000-000000000003"
			for _, path := range watched {
				queries = append(queries, h.watch(path, wait), h.watch(path+"stale", wait))
			}
		}
		for i := range 3 {
			time.Sleep(3 * time.Second)
			server.mustPut("/v1/acl/token/a0000000-0000-4000-8000-000000000002", fmt.Sprintf(token, i+1))
		}
		c.endOnTime(wait, queries)
	})
}

func TestBlockingQuery_KeepsItsDeadlineInAnotherDatacenter(t *testing.T) {
	simulate(t, func(c *cluster) {
		const wait = 40 * time.Second
		c.start(3, 0)
		far, client := c.newHost("far", "dc2"), c.newHost("near", "dc2")
		far.set(settings{"server": true, "bootstrap_expect": 1, "retry_join_wan": ips(c.servers...)})
		client.set(settings{"retry_join": ips(far)})
		each([]*host{far, client}, (*host).start)
		c.leader().writeWatched(80)
		c.within(usual, func() error { _, err := client.get("/v1/kv/k?dc=dc1"); return err })
		time.Sleep(10 * time.Second)
		var queries []<-chan reply
		for range 8 { // each goes to a random server
			queries = append(queries, far.watch("/v1/kv/k?dc=dc1", wait), client.watch("/v1/kv/k?dc=dc1&stale", wait))
		}
		time.Sleep(wait / 2)
		c.leader().kill()
		c.endOnTime(wait, queries)
	})
}
