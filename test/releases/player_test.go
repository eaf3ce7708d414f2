//go:build releases

package releases

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// player plays the steps of a script against one binary.
type player struct {
	*agent
	release, binary string
	engine          *enginetest.Engine
	lastID          string // in the response to a write
	hosts           map[string]*host
	hub             *host // the first one
}

func newPlayer(t *testing.T, release, binary string) *player {
	p := &player{agent: newAgent(t, "server"), release: release, binary: binary, hosts: map[string]*host{}}
	p.engine = p.attachEngine()
	testutil.NoError(t, os.Symlink(binary, p.dir+"/berth"))
	return p
}

// playAll leaves out a step that begins with EXCEPT and a list with this release. Alone on a line, that ends the script.
func (p *player) playAll(steps []string) []facts {
	results := make([]facts, len(steps))
	for i, step := range steps {
		var except string
		if rest, ok := strings.CutPrefix(step, "EXCEPT "); ok {
			except, step, _ = strings.Cut(rest, " ")
		}
		switch excepted := slices.Contains(strings.Split(except, ","), p.release); {
		case excepted && step == "":
			return results
		case excepted || step == "":
			continue
		}
		results[i] = facts{}
		for fact := range p.play(p.expand(step)) {
			results[i][p.mask(fact)] = true
		}
	}
	return results
}

// play runs one of these steps:
//
//	AGENT FLAGS             replaces the agent with an empty one
//	METHOD PATH [BODY]      an HTTP request
//	AWAIT PATH TEXT         waits until the response has the text
//	BLOCK PATH REQUEST      a blocking query, and the request that ends it
//	DNS NAME TYPE           a query over TCP and over UDP
//	RUN NAME LABEL | LABEL  starts a container
//	CONFIG KEY...           reads effective options
//	$ COMMAND               a shell command in the agent's working directory
//	ON HOST COMMAND         the same as root on a host, which has just got the package when it is first named
func (p *player) play(step string) facts {
	verb, rest, _ := strings.Cut(step, " ")
	first, others, _ := strings.Cut(rest, " ")
	switch verb {
	case "AGENT":
		return p.replaceAgent(rest)
	case "$":
		return p.shell(rest)
	case "ON":
		return p.host(first).shell(others)
	case "AWAIT":
		p.await("GET "+first, others)
		return facts{}
	case "BLOCK":
		return p.block(first, others)
	case "DNS":
		return p.resolve(first, others)
	case "RUN":
		return p.runContainer(first, others)
	case "CONFIG":
		f, config := facts{}, p.request("GET /v1/agent/self").value.(map[string]any)["DebugConfig"].(map[string]any)
		for key := range strings.FieldsSeq(rest) {
			f.addValues(key, config[key])
		}
		return f
	}
	r := p.request(step)
	if object, ok := r.value.(map[string]any); ok && verb != "GET" {
		p.lastID, _ = object["ID"].(string)
	}
	return r.facts()
}

var (
	repeated = regexp.MustCompile(`\{\{(\d+) (.*?)\}\}`)
	escaped  = regexp.MustCompile(`<<.*?>>`)
)

// expand repeats {{N TEXT}} with a counter for #, escapes <<TEXT>> for a URL, and fills in $ID and $TOKEN.
func (p *player) expand(step string) string {
	step = repeated.ReplaceAllStringFunc(step, func(macro string) string {
		m := repeated.FindStringSubmatch(macro)
		n, _ := strconv.Atoi(m[1])
		var text strings.Builder
		for i := range n {
			text.WriteString(strings.ReplaceAll(m[2], "#", strconv.Itoa(i)))
		}
		return text.String()
	})
	step = escaped.ReplaceAllStringFunc(step, func(m string) string { return url.QueryEscape(m[2 : len(m)-2]) })
	return strings.NewReplacer("$ID", p.lastID, "$TOKEN", readerToken).Replace(step)
}

// volatile matches what differs between two runs of one binary. Its groups stay.
var volatile = regexp.MustCompile(`[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\d{4}-\d\d-\d\dT[\d:.+Z-]+|` +
	`((?:Create|Modify|body\.)Index\W+)[1-9]\d*|(127\.0\.0\.1:|Port = ")\d{5}|(SOA \S+ \S+ )\d+|` +
	`((?:-owner|\.Hash) = ).*`)

func (p *player) mask(fact string) string {
	return volatile.ReplaceAllString(strings.ReplaceAll(fact, p.dir, "DIR"), "$1$2$3$4*")
}

func (p *player) replaceAgent(flags string) facts {
	p.reset()
	p.start(p.binary, strings.Fields(flags)...)
	eventually(p.t, func() error {
		if r := p.request("GET /v1/health/service/consul"); !strings.Contains(r.body, "serfHealth") {
			return fmt.Errorf("the server is not in the catalog: %s", r.body)
		}
		return nil
	})
	return facts{}
}

func (p *player) request(request string) response {
	r, err := p.sendAs("", request)
	testutil.NoError(p.t, err)
	return r
}

func (r response) facts() facts {
	f := facts{}
	f.add("status %d", r.status)
	f.addValues("body", r.value)
	f.addShape("body", r.value)
	for name := range r.header {
		if strings.HasPrefix(name, "X-") {
			f.add("header %s", name)
		}
	}
	f.add("type %s", r.header.Get("Content-Type"))
	return f
}

// addShape adds what addValues leaves open: nulls, the length of each list, and the keys of a response
// that is a map of names.
func (f facts) addShape(path string, v any) {
	switch v := v.(type) {
	case nil:
		f.add("%s is null", path)
	case []any:
		f.add("%s has %d items", path, len(v))
		for i, item := range v {
			f.addShape(fmt.Sprintf("%s[%d]", path, i), item)
		}
	case map[string]any:
		for name, member := range v {
			f.addShape(path+"."+name, member)
		}
		if path == "body" {
			isField := func(name string) bool { return name != strings.ToLower(name) }
			f.add("body has %q", slices.DeleteFunc(slices.Sorted(maps.Keys(v)), isField))
		}
	}
}

// block takes a path that has a question mark. A query that the write does not wake fails at the client's timeout.
func (p *player) block(path, write string) facts {
	index := func(r response) string { return r.header.Get("X-Consul-Index") }
	before := index(p.request("GET " + path))
	query := "GET " + path + "&index=" + before
	var woken response
	done := make(chan error, 1)
	go func() {
		var err error
		woken, err = p.sendAs("", query)
		done <- err
	}()
	expired := p.request(query + "&wait=30ms") // meanwhile the other query begins to wait
	written := p.request(write)
	if written.status != 200 {
		p.t.Fatalf("%s: %d %s", write, written.status, written.body)
	}
	testutil.NoError(p.t, <-done)
	f := woken.facts()
	f.add("new index after the write: %t", index(woken) != before)
	f.add("new index before the write: %t", index(expired) != before)
	for fact := range expired.facts() {
		f.add("before the write: %s", fact)
	}
	return f
}

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

func (p *player) resolve(name, kind string) facts {
	f := facts{}
	for _, network := range []string{"tcp", "udp"} {
		c, query := dns.Client{Net: network, Timeout: patience}, new(dns.Msg).SetQuestion(name, dns.StringToType[kind])
		r, _, err := c.Exchange(query, fmt.Sprint("127.0.0.1:", p.dns))
		testutil.NoError(p.t, err)
		f.add("%s %s aa=%t tc=%t, %d answers", network, dns.RcodeToString[r.Rcode], r.Authoritative, r.Truncated,
			len(r.Answer))
		for section, records := range map[string][]dns.RR{"answer": r.Answer, "authority": r.Ns, "extra": r.Extra} {
			for _, record := range records {
				f.add("%s %s %s", network, section, squeeze(record.String()))
			}
		}
	}
	return f
}

func (p *player) shell(command string) facts {
	return p.run(fmt.Sprint("CONSUL_HTTP_ADDR=127.0.0.1:", p.http), "sh", "-c", command)
}

// run returns the exit status and the standard output. Standard error is prose.
func (p *player) run(variable string, argv ...string) facts {
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir, cmd.SysProcAttr = p.dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Env = []string{"PATH=" + p.dir + ":" + absolute(p.t, "testdata/bin") + ":" + os.Getenv("PATH"), variable}
	out, _ := cmd.Output() // the exit status is a fact
	if ctx.Err() != nil {
		p.t.Fatalf("%.200s does not end", argv[len(argv)-1])
	}
	f, lines := facts{}, slices.Collect(strings.Lines(string(out)))
	f.add("exit %d", cmd.ProcessState.ExitCode())
	f.add("%d lines", len(lines))
	for i, line := range lines {
		f.add("line %d: %s", i+1, squeeze(line))
	}
	return f
}

// runContainer returns the container's instances, of which it must have one at least.
func (p *player) runContainer(name, labels string) facts {
	c := container(p.t, name)
	for label := range strings.SplitSeq(labels, " | ") {
		if variable, ok := strings.CutPrefix(label, "-e "); ok {
			c.Env = append(c.Env, variable)
		} else if key, value, ok := strings.Cut(label, "="); ok {
			c.Labels[key] = value
		}
	}
	p.engine.Run(c)
	var r response
	testutil.Eventually(p.t, patience, 10*time.Millisecond, func() error {
		r = p.request("GET /v1/agent/services?filter=" + url.QueryEscape(`ID contains ":`+name+`:"`))
		if instances, _ := r.value.(map[string]any); len(instances) == 0 {
			return fmt.Errorf("%s is not registered: %s", name, r.body)
		}
		return nil
	})
	return r.facts()
}
