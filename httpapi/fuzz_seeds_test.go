package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"

	"berth"
	"berth/httpapi"
	"berth/internal/choice"
	"berth/internal/domains"
)

const fuzzedSession = "00000000-0000-4000-8000-00000000abcd"

// fuzzedRequests are well-formed requests that reach each handler of a populated harness: what
// fuzzing begins with.
var fuzzedRequests = []struct{ method, target, body string }{
	{"PUT", "/v1/agent/service/register?replace-existing-checks=true", `{"Name":"web","ID":"w1","Port":80,"Tags":["a"],"Meta":{"k":"v"},"Address":"10.0.0.1","TaggedAddresses":{"wan":{"Address":"1.2.3.4","Port":80}},
		"Weights":{"Passing":2,"Warning":1},"Checks":[{"TTL":"10s","Status":"passing"},{"http":"http://x","interval":"10s","timeout":"1s","Header":{"a":["b"]}}],"enable_tag_override":true}`},
	{"PUT", "/v1/agent/check/register", `{"Name":"c2","ServiceID":"w1","TCP":"x:1","Interval":"1s","DeregisterCriticalServiceAfter":"1m","FailuresBeforeCritical":2,"SuccessBeforePassing":1}`},
	{"PUT", "/v1/agent/check/register", `{"Name":"alias","alias_service":"w1"}`},
	{"PUT", "/v1/agent/check/update/own", `{"Status":"warning","Output":"x"}`},
	{"PUT", "/v1/agent/check/pass/own?note=a", ""}, {"PUT", "/v1/agent/check/warn/own", ""}, {"PUT", "/v1/agent/check/fail/own", ""},
	{"PUT", "/v1/agent/service/maintenance/w1?enable=true&reason=x&for=30m", ""}, {"PUT", "/v1/agent/maintenance?enable=false", ""},
	{"PUT", "/v1/agent/join/127.0.0.1?wan=1", ""}, {"PUT", "/v1/agent/leave", ""}, {"PUT", "/v1/agent/force-leave/dead?prune", ""}, {"PUT", "/v1/agent/reload", ""},
	{"PUT", "/v1/agent/notify/test", ""},
	{"DELETE", "/v1/internal/ui/login", ""},
	{"PUT", "/v1/agent/token/default", `{"Token":"t"}`},
	{"GET", "/v1/agent/self", ""}, {"GET", "/v1/agent/version", ""}, {"GET", "/v1/agent/host", ""}, {"GET", "/v1/agent/members?wan=1&filter=Name==n1", ""},
	{"GET", "/v1/agent/services?filter=Service==web", ""}, {"GET", "/v1/agent/service/w1?hash=a", ""}, {"GET", "/v1/agent/checks?filter=Status==passing", ""},
	{"GET", "/v1/agent/health/service/id/w1?format=text", ""}, {"GET", "/v1/agent/health/service/name/web", ""},
	{"GET", "/v1/agent/metrics?format=prometheus", ""}, {"GET", "/v1/agent/metrics/stream", ""}, {"GET", "/v1/agent/monitor?loglevel=warn&logjson", ""}, {"GET", "/v1/agent/explain", ""},
	{"GET", "/v1/agent/resolve?name=web.service.consul&type=SRV", ""}, {"GET", "/v1/catalog/explain?container=web", ""}, {"GET", "/v1/catalog/explain?registered=false", ""},
	{"GET", "/v1/agent/urls", ""},
	{"GET", "/v1/agent/reach/web", ""},
	{"GET", "/v1/agent/lookups?service=web", ""}, {"GET", "/v1/catalog/lookups?service=web&timeout=1s", ""},
	{"PUT", "/v1/catalog/register", `{"Node":"b","ID":"d3fa51fb-8f33-f417-dbf0-67cb061934c4","Address":"1.1.1.2","NodeMeta":{"k":"v"},"TaggedAddresses":{"lan":"1.1.1.2"},"Service":{"Service":"web","Port":80,"Tags":["a"]},
		"Checks":[{"Name":"c","ServiceID":"web","Status":"passing","Definition":{"HTTP":"http://x","Interval":"10s"}}]}`},
	{"PUT", "/v1/catalog/deregister", `{"Datacenter":"dc1","Node":"b","CheckID":"c"}`},
	{"GET", "/v1/health/undrained/web", ""},
	{"GET", "/v1/catalog/datacenters", ""}, {"GET", "/v1/catalog/instances?index=1&wait=1s", ""}, {"GET", "/v1/catalog/nodes?near=n1&node-meta=k:v", ""}, {"GET", "/v1/catalog/services?filter=ServicePort==80&cached", ""},
	{"GET", "/v1/catalog/service/web?tag=a&near=_agent&cached&filter=ServicePort==80", ""}, {"GET", "/v1/catalog/node/n1?filter=Service==web", ""}, {"GET", "/v1/catalog/node-services/n1", ""},
	{"GET", "/v1/health/service/web?passing&tag=a&filter=Service.Port==80", ""}, {"GET", "/v1/health/node/n1", ""}, {"GET", "/v1/health/checks/web?node-meta=k:v", ""}, {"GET", "/v1/health/state/any?near=_agent", ""},
	{"GET", "/v1/health/problems?index=3&wait=1ms", ""}, {"DELETE", "/v1/health/problem/crash-1", ""},
	{"GET", "/v1/health/dismissed", ""}, {"DELETE", "/v1/health/dismissed/mixed-versions", ""},
	{"GET", "/v1/kv/dir/?recurse", ""}, {"GET", "/v1/kv/dir/?keys&separator=/", ""}, {"GET", "/v1/kv/dir/a?raw", ""}, {"GET", "/v1/kv/dir/a?index=1&wait=1s&stale", ""},
	{"PUT", "/v1/kv/dir/b?flags=3&cas=0", "v"}, {"PUT", "/v1/kv/dir/c?acquire=" + fuzzedSession, "v"}, {"PUT", "/v1/kv/dir/c?release=" + fuzzedSession, "v"}, {"DELETE", "/v1/kv/none?recurse", ""}, {"DELETE", "/v1/kv/none?cas=7", ""},
	{"PUT", "/v1/session/create?dc=dc1", `{"Name":"s","LockDelay":"15s","TTL":"10s","Behavior":"delete","NodeChecks":["serfHealth"],"ServiceChecks":[{"ID":"c"}]}`}, {"PUT", "/v1/session/create", ""},
	{"PUT", "/v1/session/renew/" + fuzzedSession, ""}, {"GET", "/v1/session/info/" + fuzzedSession, ""}, {"GET", "/v1/session/node/n1", ""}, {"GET", "/v1/session/list", ""}, {"PUT", "/v1/session/destroy/none", ""},
	{"PUT", "/v1/event/fire/deploy?node=n.*&service=web&tag=a", "payload"}, {"POST", "/v1/event/fire/deploy", ""}, {"GET", "/v1/event/list?name=deploy", ""},
	{"PUT", "/v1/txn", `[{"KV":{"Verb":"set","Key":"dir/t","Value":"YQ==","Flags":1}},{"Node":{"Verb":"set","Node":{"Node":"t","Address":"1.1.1.1"}}},{"Service":{"Verb":"set","Node":"t","Service":{"Service":"s","Port":1}}},
		{"Check":{"Verb":"set","Check":{"Node":"t","CheckID":"c","Status":"passing"}}},{"Session":{"Verb":"delete","Session":{"ID":"x"}}}]`},
	{"PUT", "/v1/txn?stale", `[{"KV":{"Verb":"get","Key":"dir/a"}},{"KV":{"Verb":"get-tree","Key":"dir"}}]`},
	{"PUT", "/v1/coordinate/update", `{"Node":"n1","Coord":{"Vec":[0,0,0,0,0,0,0,0],"Error":1,"Adjustment":0,"Height":0.1}}`},
	{"GET", "/v1/coordinate/datacenters", ""}, {"GET", "/v1/coordinate/nodes?segment=", ""}, {"GET", "/v1/coordinate/node/n1", ""},
	{"POST", "/v1/query", `{"Name":"q2","Service":{"Service":"web","Failover":{"NearestN":2,"Datacenters":["dc2"]},"OnlyPassing":true,"Tags":["!a"],"NodeMeta":{"k":"v"}},"DNS":{"TTL":"5s"}}`},
	{"POST", "/v1/query", `{"Name":"","Template":{"Type":"name_prefix_match","Regexp":"^(.*)$"},"Service":{"Service":"${match(1)}"}}`},
	{"GET", "/v1/query", ""}, {"GET", "/v1/query/q", ""}, {"GET", "/v1/query/q/execute?near=_agent&limit=2", ""}, {"GET", "/v1/query/q/explain", ""},
	{"PUT", "/v1/query/q", `{"Name":"q","Service":{"Service":"web"}}`}, {"DELETE", "/v1/query/none", ""},
	{"GET", "/v1/domain", ""}, {"PUT", "/v1/domain/example.com", `{"ProxyLabels":true}`}, {"DELETE", "/v1/domain/example.com", ""},
	{"GET", "/v1/failover?stale", ""}, {"PUT", "/v1/failover/web", `{"Datacenters":["dc2"]}`},
	{"DELETE", "/v1/failover/web.service.consul", ""},
	{"GET", "/v1/operator/remove/n2?dc=dc2", ""}, {"PUT", "/v1/operator/remove/n2", ""},
	{"GET", "/v1/operator/remove-clients?silent-for=1h", ""}, {"PUT", "/v1/operator/remove-clients?node=n2&node=n3", ""},
	{"POST", "/v1/operator/raft/verify", ""},
	{"POST", "/v1/operator/federation/accept?name=dc2", ""},
	{"GET", "/v1/operator/backup", ""},
	{"GET", "/v1/operator/certificates", ""}, {"POST", "/v1/operator/certificates", ""}, {"POST", "/v1/operator/keyring/rotate", ""},
	{"GET", "/v1/operator/raft/configuration?stale", ""}, {"POST", "/v1/operator/raft/transfer-leader?id=a", ""}, {"DELETE", "/v1/operator/raft/peer?address=10.0.0.9:8300", ""},
	{"GET", "/v1/operator/keyring?local-only=true&relay-factor=2", ""}, {"POST", "/v1/operator/keyring", `{"Key":"pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="}`},
	{"PUT", "/v1/operator/keyring", `{"Key":"pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="}`}, {"DELETE", "/v1/operator/keyring", `{"Key":"pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="}`},
	{"GET", "/v1/operator/autopilot/configuration", ""}, {"PUT", "/v1/operator/autopilot/configuration?cas=4", `{"LastContactThreshold":"200ms","ServerStabilizationTime":"10s","MaxTrailingLogs":250,"MinQuorum":0}`},
	{"GET", "/v1/operator/autopilot/health", ""}, {"GET", "/v1/operator/autopilot/state", ""}, {"GET", "/v1/operator/usage?global", ""},
	{"GET", "/v1/status/health", ""},
	{"GET", "/v1/snapshot", ""}, {"PUT", "/v1/snapshot", "archive"}, {"GET", "/v1/status/leader", ""}, {"GET", "/v1/catalog/changes?since=1h&about=web&after=1&limit=5", ""}, {"GET", "/v1/status/peers?dc=dc1", ""},
	{"PUT", "/v1/acl/bootstrap", `{"BootstrapSecret":"x"}`}, {"GET", "/v1/acl/replication", ""}, {"GET", "/v1/acl/status", ""}, {"POST", "/v1/acl/adopt", ""},
	{"GET", "/v1/acl/seen?accessor=x", ""}, {"DELETE", "/v1/acl/seen?accessor=x", ""}, {"GET", "/v1/acl/propose?accessor=x", ""},
	{"POST", "/v1/internal/acl/authorize", `[{"Resource":"service","Access":"write","Segment":"web"}]`},
	{"GET", "/v1/acl/policies", ""}, {"PUT", "/v1/acl/policy", `{"Name":"p","Rules":"service \"a\" { policy = \"read\" }","Datacenters":["dc1"]}`}, {"GET", "/v1/acl/policy/name/x", ""},
	{"GET", "/v1/acl/policy/x", ""}, {"PUT", "/v1/acl/policy/x", `{"Name":"x","Rules":"{\"acl\":\"read\"}"}`}, {"DELETE", "/v1/acl/policy/x", ""},
	{"GET", "/v1/acl/roles?policy=x", ""}, {"PUT", "/v1/acl/role", `{"Name":"r","Policies":[{"Name":"x"}]}`}, {"GET", "/v1/acl/role/name/x", ""}, {"GET", "/v1/acl/role/x", ""},
	{"PUT", "/v1/acl/role/x", `{"Name":"x","TemplatedPolicies":[{"TemplateName":"builtin/service","TemplateVariables":{"name":"a"}}]}`}, {"DELETE", "/v1/acl/role/x", ""},
	{"GET", "/v1/acl/tokens?policy=&role=&servicename=", ""}, {"GET", "/v1/acl/token/x?expanded=true", ""}, {"DELETE", "/v1/acl/token/x", ""},
	{"PUT", "/v1/acl/token", `{"Description":"t","ServiceIdentities":[{"ServiceName":"a"}],"NodeIdentities":[{"NodeName":"n","Datacenter":"dc1"}],"ExpirationTTL":"1h","Local":true}`},
	{"PUT", "/v1/acl/token/x", `{"Roles":[{"ID":"x"}]}`}, {"PUT", "/v1/acl/token/x/clone", `{}`},
	{"GET", "/v1/acl/templated-policies", ""}, {"GET", "/v1/acl/templated-policy/name/builtin/dns", ""}, {"POST", "/v1/acl/templated-policy/preview/builtin/service", `{"name":"a"}`},
	{"GET", "/v1/acl/auth-methods", ""}, {"GET", "/v1/acl/binding-rules", ""},
}

// populate puts what the requests above ask for into the harness, through its API where it can.
func (h *harness) populate(t testing.TB) {
	t.Helper()
	h.store.management(t)
	for _, r := range [][3]string{
		{"PUT", "/v1/agent/service/register", `{"Name":"web","ID":"w1","Port":80,"Tags":["a"],"Check":{"TTL":"10s","Status":"passing"}}`},
		{"PUT", "/v1/agent/check/register", `{"Name":"own","TTL":"10s","Status":"passing"}`},
		{"PUT", "/v1/catalog/register", `{"Node":"b","Address":"1.1.1.2","NodeMeta":{"k":"v"},"Service":{"Service":"web","Port":80,"Tags":["a"]},"Check":{"Name":"c","Status":"passing"}}`},
		{"PUT", "/v1/kv/dir/a", "v"},
	} {
		h.survives(t, r[0], r[1], r[2], http.Header{})
	}
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	h.store.sessions[fuzzedSession] = &berth.Session{ID: fuzzedSession, Node: "n1"}
	h.store.queries["q"] = &berth.PreparedQuery{ID: "q", Name: "q", Service: berth.ServiceQuery{Service: "web"}}
}

// everything gives a server all that an agent can have, so that no handler stops early.
func everything(c *httpapi.Config) {
	c.Metrics, c.Gatherer = endingMetrics{}, prometheus.NewRegistry()
	c.Logs, c.Explainer, c.Tokens = &logTap{}, explainer{}, takesTokens{}
	c.Failovers, c.Remover, c.ClientRemover, c.Domains = oneFailover{}, removesAny{}, removesAny{}, noDomains{}
	c.SendTest = func(context.Context, string) (string, error) { return "", nil }
	c.Reload = func(context.Context) (any, error) { return nil, nil }
	c.AcceptDatacenter = func(context.Context, string) (string, error) { return "ID", nil }
	c.Certificates = fakeCertificates{}
	c.Resolve = func(_ context.Context, name, recordType string) (berth.Resolution, error) {
		return berth.Resolution{Name: name, Type: recordType, Status: "NOERROR"}, nil
	}
}

type oneFailover struct{}

func (oneFailover) Datacenters() []string          { return []string{"dc1", "dc2"} }
func (oneFailover) Known() bool                    { return true }
func (oneFailover) Failovers() map[string][]string { return map[string][]string{"web": {"dc2"}} }

func (oneFailover) LastKnown(_ string, datacenters []string) choice.Situation {
	return choice.Situation{Standbys: make([]choice.Standby, len(datacenters))}
}

func (oneFailover) SetFailover(context.Context, string, []string) error { return nil }

func (oneFailover) Instances(context.Context, string, string) ([]*berth.HealthEntry, error) {
	return nil, nil
}

type takesTokens struct{}

func (takesTokens) UserToken() string             { return "" }
func (takesTokens) Recovery(string) bool          { return false }
func (takesTokens) SetToken(string, string) error { return nil }

// endingMetrics streams one interval.
type endingMetrics struct{}

func (endingMetrics) DisplayMetrics(http.ResponseWriter, *http.Request) (any, error) {
	return metrics.MetricsSummary{}, nil
}

func (endingMetrics) Stream(_ context.Context, e metrics.Encoder) { _ = e.Encode(struct{}{}) }

// What fuzzing begins with is an answer from each handler, not a refusal on the way to it.
func TestFuzz_SeedsReachEveryHandler(t *testing.T) {
	h := newHarness(t, everything)
	h.populate(t)
	var missing []string
	for _, r := range httpapi.Endpoints() {
		for method := range strings.SplitSeq(r.Methods, ",") {
			missing = append(missing, method+" "+r.Path)
		}
	}
	for _, r := range fuzzedRequests {
		w := h.do(r.method, r.target, r.body)
		asked := httptest.NewRequestWithContext(t.Context(), r.method, r.target, nil)
		health := strings.Contains(r.target, "/health/") // whose status is the answer
		if w.Code/100 != 2 && !health {
			t.Errorf("%s %s: %d %s", r.method, r.target, w.Code, w.Body)
			continue
		}
		route := r.method + " " + httpapi.EndpointOf(asked).Path
		missing = slices.DeleteFunc(missing, func(m string) bool { return m == route })
	}
	left := []string{"PUT /v1/agent/service/deregister/", "PUT /v1/agent/check/deregister/", // would take away what others ask for
		"POST /v1/internal/ui/login", "PUT /v1/internal/ui/login", // need the web UI, and a code
		"GET /v1/acl/token/self", "POST /v1/acl/login", "POST /v1/acl/logout"} // are refused
	if !slices.Equal(missing, left) {
		t.Errorf("fuzzedRequests reach all endpoints but %q, want all but %q: add a request for each new endpoint", missing, left)
	}
}

type noDomains struct{}

func (noDomains) Domains() ([]domains.Domain, bool)                  { return nil, true }
func (noDomains) SetDomain(context.Context, domains.Domain) error    { return nil }
func (noDomains) RemoveDomain(context.Context, domains.Domain) error { return nil }
