//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// startCapped runs an agent that dies above 1 GB of memory and may open 1,024 files.
func startCapped(t *testing.T, args ...string) *agent {
	t.Helper()
	a := newAgent(t, "", append([]string{"agent", "-dev", "-log-level", "warn", "-docker", "off"}, args...)...)
	a.Args = append([]string{"prlimit", "--data=1000000000", "--nofile=1024"}, a.Args...)
	a.start()
	a.waitLeader()
	return a
}

// memory returns a line of /proc/PID/status, in MB.
func (a *agent) memory(field string) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", a.Cmd.Process.Pid))
	testutil.NoError(a.t, err)
	kb, err := strconv.Atoi(string(regexp.MustCompile(field + `:\s*(\d+)`).FindSubmatch(status)[1]))
	testutil.NoError(a.t, err)
	return kb >> 10
}

// growth returns by how many MB the agent's memory peaks while f runs.
func (a *agent) growth(f func()) int {
	testutil.NoError(a.t, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", a.Cmd.Process.Pid), []byte("5"), 0))
	before := a.memory("VmRSS")
	f()
	return a.memory("VmHWM") - before
}

type request struct{ method, path, body string }

// refuses checks that a request is refused with little memory, and that the error names the limit.
func (a *agent) refuses(name string, r request, limit string) {
	a.t.Helper()
	var err error
	began := time.Now()
	grown := a.growth(func() { _, err = a.do(r.method, r.path, r.body) })
	a.t.Logf("%-34s refused in %3d ms and %2d MB", name, time.Since(began).Milliseconds(), grown)
	if text := strings.TrimPrefix(fmt.Sprint(err), r.method+" "+r.path); err == nil || !strings.Contains(text, limit) || grown > 50 {
		a.t.Errorf("%s: %d MB, %.300s; want a refusal that names %s", name, grown, text, limit)
	}
}

func letters(n int) string { return strings.Repeat("a", n) }

// numbered joins n items, in which # stands for the number of each.
func numbered(item, separator string, n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(item, "#", strconv.Itoa(i))
	}
	return strings.Join(items, separator)
}

// tagsOf returns tags with n bytes in all.
func tagsOf(n int) string {
	return strings.Repeat(`"`+letters(1000)+`",`, n/1000) + `"` + letters(n%1000) + `"`
}

func filtered(expr string) request {
	return request{"GET", "/v1/catalog/nodes?filter=" + url.QueryEscape(expr), ""}
}

func service(members string) request {
	return request{"PUT", "/v1/agent/service/register?replace-existing-checks", `{"ID":"s",` + members + `}`}
}

func external(members string) request {
	return request{"PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1",` + members + `}`}
}

func transaction(op string, n int) request {
	return request{"PUT", "/v1/txn", "[" + numbered(`{"KV":{`+op+`}}`, ",", n) + "]"}
}

func preparedQuery(members string) request {
	return request{"POST", "/v1/query", `{"Name":"q` + fmt.Sprint(len(members)) + `","Template":{"Type":"name_prefix_match"},"Service":{` + members + `}}`}
}

// apiLimits has a request of any size for each limit of docs/reference/limits.md that one request can reach.
var apiLimits = []struct {
	name  string
	limit int
	of    func(n int) request
}{
	{"value of a key", 524288, func(n int) request { return request{"PUT", "/v1/kv/k", letters(n)} }},
	{"key", 65536, func(n int) request { return request{"PUT", "/v1/kv/" + letters(n), ""} }},
	{"JSON body", 1048576, func(n int) request { return request{"PUT", "/v1/session/create", "{" + strings.Repeat(" ", n-2) + "}"} }},
	{"items in a body", 20000, func(n int) request {
		return request{"PUT", "/v1/session/create", `{"Unknown":[` + numbered("0", ",", n) + `]}`}
	}},
	{"query parameters", 10000, func(n int) request { return request{"GET", "/v1/status/leader?" + numbered("a", "&", n), ""} }},
	{"tag parameters", 100, func(n int) request { return request{"GET", "/v1/health/service/s?" + numbered("tag=#", "&", n), ""} }},
	{"operations", 128, func(n int) request { return transaction(`"Verb":"get-tree","Key":"none"`, n) }},
	{"service name", 4096, func(n int) request { return service(`"Name":"` + letters(n) + `"`) }},
	{"session name", 4096, func(n int) request { return request{"PUT", "/v1/session/create", `{"Name":"` + letters(n) + `"}`} }},
	{"drain reason", 65536, func(n int) request {
		return request{"PUT", "/v1/agent/service/maintenance/s?enable=true&reason=" + letters(n), ""}
	}},
	{"notes", 65536, func(n int) request { return service(`"Name":"s","Check":{"TTL":"1h","Notes":"` + letters(n) + `"}`) }},
	{"tags", 10000, func(n int) request { return service(`"Name":"s","Tags":[` + numbered(`"#"`, ",", n) + `]`) }},
	{"checks", 1000, func(n int) request { return service(`"Name":"s","Checks":[` + numbered(`{"TTL":"1h"}`, ",", n) + `]`) }},
	{"tags times checks", 8388608, func(n int) request {
		const overhead = 65 * 16 // of the tags, beyond their bytes
		return service(`"Name":"s","Tags":[` + tagsOf((n+127)/128-overhead) + `],"Checks":[` + numbered(`{"TTL":"1h"}`, ",", 128) + `]`)
	}},
	{"metadata pairs", 64, func(n int) request { return service(`"Name":"s","Meta":{` + numbered(`"k#":""`, ",", n) + `}`) }},
	{"filter", 65536, func(n int) request { return filtered(`Node == "` + letters(n-10) + `"`) }},
	{"comparisons", 2000, func(n int) request { return filtered(numbered(`Node == "host-#"`, " or ", n)) }},
	{"parentheses", 64, func(n int) request { return filtered(strings.Repeat("(", n) + "Node == a" + strings.Repeat(")", n)) }},
	{"regular expression", 16384, func(n int) request { return filtered(`Node matches "` + letters(n) + `"`) }},
	{"expanded expression", 20000, func(n int) request {
		return filtered(`Node matches "(?:` + letters(19) + `){1000}` + letters(n-19001) + `"`)
	}},
	{"Unicode classes", 250000, func(n int) request { return filtered("Node matches `" + strings.Repeat(`\pL`, (n+2499)/2500) + "`") }},
	{"tags of a prepared query", 100, func(n int) request { return preparedQuery(`"Service":"s","Tags":[` + numbered(`"#"`, ",", n) + `]`) }},
	{"placeholders", 100, func(n int) request { return preparedQuery(`"Service":"` + strings.Repeat("${name.full}", n) + `"`) }},
}

// withCommas writes a number as the pages do.
func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

func TestLimits_AtAndAbove(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/limits.md")
	testutil.NoError(t, err)
	a := startCapped(t)
	for _, l := range apiLimits {
		at := l.of(l.limit)
		if _, err := a.do(at.method, at.path, at.body); err != nil {
			t.Errorf("%s at its limit: %s", l.name, tail(err.Error(), 300))
		}
		a.refuses(l.name, l.of(l.limit+1), strconv.Itoa(l.limit))
		if !strings.Contains(string(page), withCommas(l.limit)) {
			t.Errorf("docs/reference/limits.md lacks %s, the limit of %s", withCommas(l.limit), l.name)
		}
	}
}

func TestLimits_SmallInputsThatExpand(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := startCapped(t)
	for i := range 10 {
		_, err := a.put(fmt.Sprint("/v1/kv/tree/", i), letters(500_000))
		testutil.NoError(t, err)
	}
	_, err := a.put("/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.1","NodeMeta":{`+numbered(`"k#":""`, ",", 60)+`}}`)
	testutil.NoError(t, err)
	huge := `(?:` + letters(3000) + `){1000}`
	trees := transaction(`"Verb":"get-tree","Key":"tree"`, 127)
	a.refuses("128 get-tree", trees, "16777216")
	trees.body = `[{"KV":{"Verb":"set","Key":"k"}},` + trees.body[1:]
	a.refuses("127 get-tree and a write", trees, "16777216")
	a.refuses("repeats in a filter", filtered(`Node matches "`+huge+`"`), "20000")
	a.refuses("repeats in many expressions", filtered(numbered(`Node matches "a{1000}#"`, " or ", 300)), "20000")
	a.refuses("repeats in an event", request{"PUT", "/v1/event/fire/e?node=" + url.QueryEscape(huge), ""}, "20000")
	a.refuses("repeats in a prepared query", request{"POST", "/v1/query", `{"Template":{"Type":"name_prefix_match","Regexp":"` + huge + `"},"Service":{"Service":"s"}}`}, "20000")
	a.refuses("loops in loops", filtered(strings.Repeat("all Meta as k { ", 9)+"k != x"+strings.Repeat("}", 9)), "25000")
	a.refuses("100,000 tags", service(`"Name":"s","Tags":[`+numbered(`"#"`, ",", 100_000)+`]`), `"Tags" has too many items`)
	a.refuses("10,000 checks", service(`"Name":"s","Checks":[`+numbered(`{"TTL":"1h"}`, ",", 10_000)+`]`), "1000")
	a.refuses("20,000 empty checks", external(`"Checks":[`+numbered(`{}`, ",", 20_000)+`]`), "1000")
	a.refuses("300,000 empty checks", service(`"Checks":[`+numbered(`{}`, ",", 300_000)+`]`), "20000")
	full := service(`"Name":"s","Checks":[` + numbered(`{"TTL":"1h"}`, ",", 1000) + `]`)
	_, err = a.put(full.path, full.body)
	testutil.NoError(t, err)
	a.refuses("one more check", request{"PUT", "/v1/agent/check/register", `{"Name":"more","ServiceID":"s","TTL":"1h"}`}, "1000")
	a.refuses("tags for the checks that stay", request{"PUT", "/v1/agent/service/register", `{"Name":"s","Tags":[` + tagsOf(9000) + `]}`}, "8388608")
	checks := func(id string, n int) request {
		return external(`"Checks":[` + numbered(`{"Name":"`+id+`#","ServiceID":"`+id+`"}`, ",", n) + `]`)
	}
	tagged := func(id string) request {
		return external(`"Service":{"Service":"` + id + `","Tags":[` + tagsOf(100_000) + `]}`)
	}
	for _, r := range []request{tagged("a"), external(`"Service":{"Service":"b"}`), checks("b", 100)} {
		_, err = a.put(r.path, r.body)
		testutil.NoError(t, err)
	}
	a.refuses("empty tags", service(`"Name":"s","Tags":[`+numbered(`""`, ",", 10_000)+`],"Checks":[`+numbered(`{"TTL":"1h"}`, ",", 100)+`]`), "8388608")
	a.refuses("checks for stored tags", checks("a", 100), "8388608")
	a.refuses("tags for stored checks", tagged("b"), "8388608")
	a.refuses("the same in a transaction", request{"PUT", "/v1/txn",
		"[" + numbered(`{"Check":{"Verb":"set","Check":{"Node":"ext","CheckID":"#","ServiceID":"A"}}}`, ",", 100) + "]"}, "8388608")
	a.refuses("a name of 500 KB", service(`"Name":"`+letters(500_000)+`"`), "4096")

	// What is large because it asks for much is streamed: these are 85 MB.
	var size int64
	grown := a.growth(func() {
		r := transaction(`"Verb":"get","Key":"tree/0"`, 128)
		req, _ := http.NewRequest(r.method, fmt.Sprintf("http://127.0.0.1:%d%s", a.http, r.path), strings.NewReader(r.body))
		req.Header.Set("Accept-Encoding", "identity")
		resp, err := http.DefaultClient.Do(req)
		testutil.NoError(t, err)
		defer resp.Body.Close()
		size, err = io.Copy(io.Discard, resp.Body)
		testutil.NoError(t, err)
	})
	if size < 85_000_000 || grown > 50 {
		t.Errorf("a response of %d bytes took %d MB", size, grown)
	}
	var four struct{ Results []json.RawMessage }
	body, err := a.put("/v1/txn", transaction(`"Verb":"get-tree","Key":"tree"`, 4).body)
	testutil.NoError(t, err)
	testutil.NoError(t, json.Unmarshal(body, &four))
	testutil.Equal(t, len(four.Results), 40)

	file := filepath.Join(t.TempDir(), "aliases.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("services:\n- &s\n  name: a\n  checks:\n  - &c\n    ttl: 1h\n    header:\n      h: &h ["+numbered("x", ",", 150)+"]\n"+
		numbered("      h#: *h\n", "", 150)+numbered("  - *c\n", "", 150)+numbered("- *s\n", "", 150)), 0o600))
	if out, err := a.berth("validate", file); err == nil || !strings.Contains(out, "the limit is 100000 values") {
		t.Errorf("aliases: %v: %.300s", err, out)
	}
}

// With more blocking queries than the agent has file descriptors, checks run and the API answers.
func TestLimits_BlockingQueriesStarveNothing(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer l.Close()
	var checked atomic.Int32
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			checked.Add(1)
			conn.Close()
		}
	}()
	a := startCapped(t, "-config", "limits: {http_max_conns_per_client: 0}")
	_, err = a.put("/v1/agent/service/register", `{"Name":"web","Checks":[{"TCP":"`+l.Addr().String()+`","Interval":"1s"},{"CheckID":"ttl","TTL":"1h"}]}`)
	testutil.NoError(t, err)
	var refused atomic.Int32
	for range 1100 {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", a.http))
		testutil.NoError(t, err)
		defer conn.Close()
		fmt.Fprint(conn, "GET /v1/kv/k?index=99999 HTTP/1.1\r\nHost: localhost\r\n\r\n")
		go func() {
			if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || resp.StatusCode == http.StatusTooManyRequests {
				refused.Add(1)
				conn.Close()
			}
		}()
	}
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		if n := refused.Load(); n < 1100-384 {
			return fmt.Errorf("only %d are refused", n)
		}
		return nil
	})
	http.DefaultClient.CloseIdleConnections()
	before := checked.Load()
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		if _, err := a.put("/v1/agent/check/pass/ttl", ""); err != nil || checked.Load() <= before {
			return fmt.Errorf("TTL update: %v; the TCP check has run %d times", err, checked.Load()-before)
		}
		return a.resolves("web.service.consul", dns.TypeA)
	})
	if log := a.Log.String(); strings.Contains(log, "too many open files") || !strings.Contains(log, "LimitNOFILE") {
		t.Errorf("the log: %s", tail(log, 1000))
	}
	testutil.Eventually(t, soon, 100*time.Millisecond, func() error { return a.overloaded("the API refuses") })
}

// overloaded checks that `berth doctor` names a limit.
func (a *agent) overloaded(reason string) error {
	if out, err := a.berth("doctor"); err == nil || !strings.Contains(out, reason) || !strings.Contains(out, "LimitNOFILE") {
		return fmt.Errorf("berth doctor: %v: %s", err, tail(out, 1000))
	}
	return nil
}

// With more hanging checks than there are descriptors for checks, a service that dies leaves DNS.
func TestLimits_HangingChecksHideNoFailure(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	web := testutil.UnstartedServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	web.Start()
	defer web.Close()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer silent.Close()
	a := startCapped(t)
	_, err = a.put("/v1/agent/service/register", `{"Name":"web","Check":{"HTTP":"`+web.URL+`","Interval":"1s"}}`)
	testutil.NoError(t, err)
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error { return a.resolves("web.service.consul", dns.TypeA) })
	hanging := service(`"Name":"s","Checks":[` + numbered(`{"HTTP":"http://`+silent.Addr().String()+`/#","Interval":"1s","Timeout":"1h"}`, ",", 300) + `]`)
	_, err = a.put(hanging.path, hanging.body)
	testutil.NoError(t, err)
	testutil.Eventually(t, soon, 500*time.Millisecond, func() error { return a.overloaded("checks run late") })
	web.Close()
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error { return a.gone("web.service.consul") })
}
