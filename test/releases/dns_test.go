//go:build releases

package releases

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/internal/host/hostdns"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// For each configuration, one client agent runs the last release and one runs this build. All follow the same server, so
// they have the same catalog. The network namespace gives the upstreams port 53, and the clients any address.
func TestDNS_RespondsAsTheLastRelease(t *testing.T) {
	t.Parallel()
	binary := testrelease.Binary(t, testrelease.Last) // the namespace cannot download modules
	testutil.Offline(t, func(t *testing.T) {
		for _, c := range dnsClients {
			output(t, exec.Command("ip", "route", "replace", "local", c.source, "dev", "lo"))
		}
		serveUpstreams(t)
		server := startDatacenters(t, binary)
		var pairs []*dnsPair
		var members []*agent
		for _, c := range dnsConfigs {
			p := &dnsPair{dnsConfig: c, was: c.start(t, "was", binary, server), now: c.start(t, "now", candidate, server)}
			pairs = append(pairs, p)
			if !c.alone {
				members = append(members, p.was, p.now)
			}
		}
		finishCatalog(server, members)

		var wg sync.WaitGroup
		for _, p := range pairs {
			queries := p.queries()
			atLeast(t, "queries for "+p.name, len(queries), 5000)
			wg.Go(func() { t.Run(p.name, func(t *testing.T) { p.compare(t, queries) }) })
		}
		wg.Wait()
	})
}

// start runs a client agent with the configuration.
func (c dnsConfig) start(t *testing.T, role, binary string, server *agent) *agent {
	a := newAgent(t, c.name+"-"+role, "dns_config: {rate_limit: -1, cache_entries: 100000}")
	expand := strings.NewReplacer("$DIR", a.dir).Replace
	for name, content := range c.files {
		testutil.NoError(t, os.WriteFile(filepath.Join(a.dir, name), []byte(expand(content)), 0o600))
	}
	for _, document := range c.documents {
		a.configure("%s", expand(document))
	}
	if !c.alone {
		a.join(server)
	}
	a.start(binary)
	return a
}

// dnsClient is a source address and a form of queries.
type dnsClient struct {
	name, network, source string
	buffer                uint16 // for EDNS; 0 is without
	mixedCase             bool
}

var dnsClients = []dnsClient{
	{name: "plain", network: "udp", source: "127.0.0.1"},
	{name: "EDNS", network: "udp", source: "127.0.0.2", buffer: 4096},
	{name: "TCP", network: "tcp", source: "127.0.0.1", buffer: 1232},
	{name: "mixed case", network: "udp", source: "127.0.0.3", buffer: 600, mixedCase: true},
	{name: "LAN", network: "udp", source: "192.168.77.5", buffer: 1232},
	{name: "public", network: "udp", source: "203.0.113.5"},
	{name: "systemd-resolved", network: "udp", source: hostdns.LinkAddr.String(), buffer: 1232},
}

// MX is first because berth waits only 200 ms for the MX records of an emptied name. They are then in its cache.
var dnsTypes = []uint16{
	dns.TypeMX, dns.TypeA, dns.TypeAAAA, dns.TypeSRV, dns.TypeTXT, dns.TypePTR, dns.TypeANY, dns.TypeCNAME,
	dns.TypeSOA, dns.TypeNS, dns.TypeHTTPS, dns.TypeDS,
}

type dnsQuery struct {
	name   string
	qtype  uint16
	client dnsClient
}

func (q dnsQuery) String() string {
	return fmt.Sprintf("%s %s from %s", q.name, dns.TypeToString[q.qtype], q.client.name)
}

// belowAddedDomain matches the names for which systemd-resolved must be the last client. It gets a proposal in place of
// the upstreams' address, and the clients after it would get that stored response.
var belowAddedDomain = regexp.MustCompile(`\.(proven|labels|added)\.example$`)

// needsServers matches the names for which an agent without servers waits for seconds.
var needsServers = regexp.MustCompile(`query|dc[29]|alias-far|node\.short|^closed\.consul`)

// queries crosses all names with all types. Every client asks for A, and a different one is first for each name. For
// the other types, the clients whose queries may be forwarded take turns.
//
// An agent without servers drops its stored responses every second. What systemd-resolved gets depends on them, so there
// it is always the first client.
func (p *dnsPair) queries() (queries []dnsQuery) {
	resolved := slices.IndexFunc(dnsClients, func(c dnsClient) bool { return c.name == "systemd-resolved" })
	takeTurns := slices.DeleteFunc(slices.Clone(dnsClients), func(c dnsClient) bool {
		return c.name == "public" || c.name == "systemd-resolved"
	})
	for n, name := range dnsNames() {
		for i, qtype := range dnsTypes {
			if qtype != dns.TypeA && !strings.Contains(name, "large") {
				queries = append(queries, dnsQuery{name, qtype, takeTurns[(n+i)%len(takeTurns)]})
				continue
			}
			first := n % len(dnsClients)
			if p.alone {
				first = resolved
			} else if belowAddedDomain.MatchString(name) {
				first = 0
			}
			for _, c := range slices.Concat(dnsClients[first:], dnsClients[:first]) {
				queries = append(queries, dnsQuery{name, qtype, c})
			}
		}
	}
	return queries
}

func (q dnsQuery) message() *dns.Msg {
	name := []byte(dns.Fqdn(q.name))
	for i := 0; q.client.mixedCase && i < len(name); i += 2 {
		name[i] = strings.ToUpper(string(name[i]))[0]
	}
	m := new(dns.Msg).SetQuestion(string(name), q.qtype)
	if q.client.buffer > 0 {
		m.SetEdns0(q.client.buffer, false)
	}
	return m
}

// dnsPair is the release and this build with one configuration.
type dnsPair struct {
	dnsConfig
	was, now *agent
}

// shortestWait is less than any time after which berth stops waiting for an upstream or another datacenter.
const shortestWait = 100 * time.Millisecond

// maxDifferences ends a comparison early.
const maxDifferences = 10

// compare sends each query twice, since the second response may be a stored one.
func (p *dnsPair) compare(t *testing.T, queries []dnsQuery) {
	was, now := newResolver(t, p.was), newResolver(t, p.now)
	responses := map[string]string{}
	var differences []string
	for _, q := range queries {
		if p.alone && needsServers.MatchString(q.name) {
			continue
		}
		for _, turn := range []string{"first", "second"} {
			began := time.Now()
			want, got := was.resolve(q), now.resolve(q)
			if !p.agrees(q, want, got) && time.Since(began) > shortestWait { // a busy machine has made one of them give up
				want, got = was.resolve(q), now.resolve(q)
			}
			if !p.agrees(q, want, got) {
				differences = append(differences, fmt.Sprintf("%s, %s response\nrelease: %s\nthis build: %s", q, turn, want, got))
			}
			responses[q.String()] = want
		}
		if len(differences) >= maxDifferences {
			break
		}
	}
	if len(differences) > 0 {
		t.Fatalf("responses differ:\n%s", strings.Join(differences, "\n\n"))
	}
	p.wantSources(t, responses)
}

// wantSources fails if the catalog or the configuration has not taken effect, so that equal responses would prove nothing.
func (p *dnsPair) wantSources(t *testing.T, responses map[string]string) {
	for query, text := range p.want {
		found := false
		for _, c := range dnsClients { // without a client in the query, the first that has sent it counts
			response := responses[query] + responses[query+" from "+c.name]
			if found = response != ""; found {
				if !strings.Contains(response, text) {
					t.Errorf("%s: the release's response lacks %q: %s", query, text, response)
				}
				break
			}
		}
		if !found {
			t.Errorf("%s was not sent: add the name to dnsNames", query)
		}
	}
}

// resolver queries one agent. It keeps a UDP socket for each client.
type resolver struct {
	t       *testing.T
	address string
	sockets map[dnsClient]*dns.Conn
}

func newResolver(t *testing.T, a *agent) *resolver {
	return &resolver{t, fmt.Sprint("127.0.0.1:", a.dns), map[dnsClient]*dns.Conn{}}
}

func (r *resolver) dial(network string, source net.Addr) *dns.Conn {
	conn, err := (&net.Dialer{LocalAddr: source}).Dial(network, r.address)
	testutil.NoError(r.t, err)
	return &dns.Conn{Conn: conn, UDPSize: 4096}
}

// resolve returns the response in a form that can be compared.
func (r *resolver) resolve(q dnsQuery) string {
	conn := r.sockets[q.client]
	switch {
	case q.client.network == "tcp":
		conn = r.dial("tcp", nil)
		defer func() { _ = conn.Close() }()
	case conn == nil:
		conn = r.dial("udp", &net.UDPAddr{IP: net.ParseIP(q.client.source)})
		r.sockets[q.client] = conn
		r.t.Cleanup(func() { _ = conn.Close() })
	}
	response, _, err := (&dns.Client{Timeout: patience}).ExchangeWithConn(q.message(), conn)
	if err != nil {
		r.t.Fatalf("%s: %v", q, err)
	}
	return normalize(response)
}

var (
	// sampled matches what tells the instances of the large service apart.
	sampled = regexp.MustCompile(`10\.64\.0\.\d+|0a4000[0-9a-f]{2}`)
	// drawn matches the host names of which a CNAME has one.
	drawn = regexp.MustCompile(`drawn-\d`)
)

// normalize returns all of a response but its ID, and what is random or depends on the time.
func normalize(m *dns.Msg) string {
	m.Id = 0
	text := fmt.Sprintf("%s %v %v", dns.RcodeToString[m.Rcode], strings.Fields(m.MsgHdr.String()), m.Question)
	answer, authority, additional := recordLines(m.Answer), recordLines(m.Ns), recordLines(m.Extra)
	for _, lines := range [][]string{answer, additional} {
		for i, line := range lines {
			if len(lines) < largeInstances && (strings.Contains(line, "10.64.0.") || strings.Contains(line, "0a4000")) {
				lines[i] = sampled.ReplaceAllString(line, "sampled")
			}
			if strings.Contains(line, "drawn-") && m.Answer[0].Header().Rrtype == dns.TypeCNAME {
				lines[i] = drawn.ReplaceAllString(line, "drawn")
			}
		}
	}
	// A chain of CNAMEs and the names of an address keep their order. The records behind them are shuffled.
	shuffled := func(rr dns.RR) bool { return rr.Header().Rrtype != dns.TypeCNAME && rr.Header().Rrtype != dns.TypePTR }
	if first := slices.IndexFunc(m.Answer, shuffled); first >= 0 {
		slices.Sort(answer[first:])
	}
	slices.Sort(additional)
	return fmt.Sprintf("%s\n  answer %q\n  authority %q\n  additional %q", text, answer, authority, additional)
}

// recordLines undoes the countdown of the upstreams' TTLs, and drops the serial, which is the time.
func recordLines(records []dns.RR) (lines []string) {
	for _, rr := range records {
		h := rr.Header()
		for _, ttl := range []uint32{upstreamTTL, upstreamNegativeTTL} {
			if h.Rrtype != dns.TypeOPT && h.Ttl < ttl && h.Ttl > ttl-maxCountdown {
				h.Ttl = ttl
			}
		}
		if h.Rrtype != dns.TypeOPT && h.Ttl > 0 && h.Ttl < addedDomainTTL {
			h.Ttl = addedDomainTTL
		}
		if soa, ok := rr.(*dns.SOA); ok {
			soa.Serial = 0
		}
		lines = append(lines, strings.Join(strings.Fields(rr.String()), " "))
	}
	return lines
}
