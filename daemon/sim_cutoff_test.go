package daemon_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

var cutOff = map[string]func(*cluster) *host{
	"client": func(c *cluster) *host { return c.clients[0] }, "follower": (*cluster).follower, "leader": (*cluster).leader,
}

func TestConsistentRead_FailsAtAnAgentThatIsCutOff(t *testing.T) {
	simulateEach(t, cutOff, func(c *cluster, pick func(*cluster) *host) {
		c.startGuarded(3, 1)
		c.leader().writeWatched(80)
		_, err := c.leader().request("POST", "/v1/query", `{"Name":"q","Service":{"Service":"web"}}`)
		testutil.NoError(c.t, err)
		time.Sleep(5 * time.Second)
		h := pick(c)
		var queries []<-chan reply
		for _, path := range append(watched, "/v1/kv/?keys&", "/v1/catalog/services?") {
			for _, wait := range []time.Duration{200 * time.Millisecond, 3 * time.Second, 20 * time.Second} {
				queries = append(queries, h.watch(path+"consistent", wait))
			}
		}
		time.Sleep(100 * time.Millisecond)
		c.cut(h, c.hosts()...)
		for path := range strings.FieldsSeq(`kv/k kv/none health/service/web catalog/nodes catalog/instances catalog/changes
			session/list coordinate/nodes query query/q/execute query/q/explain query/none/execute snapshot operator/usage
			operator/raft/configuration operator/autopilot/configuration acl/tokens acl/token/self acl/policies acl/roles
			acl/seen acl/auth-methods`) {
			queries = append(queries, h.begin("/v1/"+path+"?consistent"), h.begin("/v1/"+path+"?consistent&index=1&wait=1s"))
		}
		for _, done := range queries {
			if r := <-done; r.Code != http.StatusInternalServerError || r.Header().Get("X-Consul-KnownLeader") == "true" {
				c.t.Errorf("want 500: %v", r)
			}
		}
	})
}

func TestConsistentRead_MovesToTheNextLeader(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(3, 1)
		deposed := c.leader()
		deposed.writeWatched(80)
		time.Sleep(5 * time.Second)
		var queries []<-chan reply
		for _, path := range watched {
			queries = append(queries, c.clients[0].watch(path+"consistent", 20*time.Second))
		}
		time.Sleep(time.Second)
		c.cut(deposed, c.servers...)
		c.next(deposed).writeWatched(81)
		for _, done := range queries {
			r := <-done
			if body := r.Body.String(); !strings.Contains(body, `"Port":81`) && !strings.Contains(body, `"ODE="`) {
				c.t.Errorf("want the new leader's data: %v", r)
			}
		}
	})
}

func TestRead_AdmitsThatItsAgentIsCutOff(t *testing.T) {
	simulateEach(t, cutOff, func(c *cluster, pick func(*cluster) *host) {
		const wait = 4 * time.Second
		c.start(3, 1)
		c.leader().writeWatched(80)
		_, err := c.leader().request("POST", "/v1/query", `{"Name":"q","Service":{"Service":"web"}}`)
		testutil.NoError(c.t, err)
		time.Sleep(5 * time.Second)
		h := pick(c)
		stale, bounded := h.watch(watched[0]+"stale", wait), h.watch(watched[0]+"max_stale=2s", wait)
		queries := []<-chan reply{h.watch(watched[0], wait), h.watch(watched[1], wait), h.watch(watched[0]+"cached", wait)}
		time.Sleep(100 * time.Millisecond)
		c.cut(h, c.hosts()...)
		admits := func(r reply) bool {
			ms, _ := strconv.Atoi(r.Header().Get("X-Consul-LastContact"))
			return r.Code == http.StatusOK && r.Header().Get("X-Consul-KnownLeader") == "false" && ms >= 3000
		}
		if r := <-stale; !admits(r) {
			c.t.Errorf("want 200, no leader and the age: %v", r)
		}
		if r := <-bounded; r.Code != http.StatusInternalServerError {
			c.t.Errorf("want 500: %v", r)
		}
		for _, done := range append(queries, h.begin("/v1/query/q/explain?stale"), h.begin("/v1/query/q/execute?stale")) {
			if r := <-done; r.Code != http.StatusInternalServerError && !admits(r) {
				c.t.Errorf("want 500, or no leader and the age: %v", r)
			}
		}
		c.heal()
		c.within(usual, c.whole, func() error {
			r := <-h.begin(watched[0] + "stale")
			return expect(r.Header().Get("X-Consul-KnownLeader") == "true", "want a leader: %v", r)
		})
	})
}

// Each attempt to reach a silent server takes seconds, so the queries must not make theirs one after another.
func TestBlockingQueries_EndTogetherAtAClientThatIsCutOff(t *testing.T) {
	simulateEach(t, map[string]int{"one server": 1, "three servers": 3}, func(c *cluster, servers int) {
		const wait = 10 * time.Second
		c.start(servers, 1)
		c.leader().writeWatched(80)
		time.Sleep(5 * time.Second)
		var queries []<-chan reply
		for i := range 100 {
			queries = append(queries, c.clients[0].watch(watched[i%len(watched)], wait))
		}
		time.Sleep(2 * time.Second)
		c.cut(c.clients[0], c.servers...)
		// Two questions of 1 s to the leader, a dial of 5 s, the hold time of 7 s, and the dial that outlasts it.
		// Either dial may first wait for that of a question or a probe, which gives up early and so tells nothing.
		const limit = wait + wait/16 + 19*time.Second + 2*5*time.Second
		for _, done := range queries {
			if r := <-done; r.Code != http.StatusInternalServerError || r.took > limit {
				c.t.Fatalf("want 500 soon after %v: %v", wait, r)
			}
		}
	})
}
