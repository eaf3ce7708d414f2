//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// caller is a host without containers whose programs may resolve by berth.
type caller struct {
	labelHost
	resolvConf string
}

// sh runs a command line with the host's own /etc/resolv.conf.
func (c caller) sh(script string) (string, error) {
	return c.exec("unshare", "-m", "sh", "-ec", `mount --bind "$0" /etc/resolv.conf; `+script, c.resolvConf)
}

// explain waits until `berth explain` has all texts, and returns its output with single blanks.
func (c caller) explain(t *testing.T, name string, texts ...string) (out string) {
	t.Helper()
	c.until(t, func() error {
		raw, err := c.sh(berthBin(t) + " explain " + name)
		out = regexp.MustCompile(` +`).ReplaceAllString(raw, " ")
		for _, text := range texts {
			if err == nil && !strings.Contains(out, text) {
				err = fmt.Errorf("no %q in\n%s", text, raw)
			}
		}
		return err
	})
	return out
}

const requestsEach = 12

// request sends requests, each with a lookup and a connection of its own, and counts who responds.
func (c caller) request(t *testing.T, url string) map[string]int {
	t.Helper()
	out, err := c.sh(fmt.Sprintf(`for i in $(seq %d); do curl -fs -m 5 --noproxy '*' %s || echo failed; done`,
		requestsEach, url))
	testutil.NoError(t, err)
	got := map[string]int{}
	for who := range strings.FieldsSeq(out) {
		got[who]++
	}
	t.Logf("%d requests to %s: %v", requestsEach, url, got)
	return got
}

// lastURL returns the URL on the last line, which must have this label.
func lastURL(t *testing.T, out, label string) string {
	t.Helper()
	m := regexp.MustCompile(`\n` + label + `: (http://\S+).*\n$`).FindStringSubmatch(out)
	if m == nil {
		t.Fatalf("no %q at the end of\n%s", label, out)
	}
	return m[1]
}

// What `berth explain` says on another host is what requests from there meet.
func TestExplain_RequestsMeetWhatItSays(t *testing.T) {
	testutil.Long(t)
	host := newLabelHost(t)
	h := labelEngine{host, dockertest.StartIn(t, host.netns, "--iptables=true")}
	h.startAgent(t, h.engine.Host(), "10.77.0.1", testutil.NoResolver)
	c := caller{host.other(), writeFile(t, filepath.Join(t.TempDir(), "resolv.conf"), "nameserver 127.0.0.1\n")}
	startProcess(t, append(os.Environ(), testutil.NoResolver), "nsenter", c.enter(berthBin(t), "agent",
		"-node", "caller", "-docker", "off", "-bind", "10.77.0.2", "-retry-join", "10.77.0.1",
		"-retry-interval", "200ms", "-dns-port", "53", "-data-dir", t.TempDir())...)
	run := func(service, name, ports string) {
		h.docker(t, fmt.Sprintf("run -d --name %s -p %s -l SERVICE_8080_NAME=%s %s -name %[1]s 8080",
			name, ports, service, dockertest.Image))
	}
	allTo := func(who string) map[string]int { return map[string]int{who: requestsEach} }

	t.Run("random ports", func(t *testing.T) {
		for n := range 3 {
			run("web", fmt.Sprint("web-", n), "8080")
		}
		out := c.explain(t, "web", "3, 3 healthy", "No URL: Docker chose the host ports", "SRV records or a proxy",
			"Works now:", "(only web-0,")
		testutil.Equal(t, c.request(t, "http://web.service.consul:8080"), allTo("failed"))
		testutil.Equal(t, c.request(t, "http://web.service.consul"), allTo("failed"))
		testutil.Equal(t, c.request(t, lastURL(t, out, "Works now")), allTo("web-0"))
		h.wantOutput(t, "explain web", "From containers in a Docker network with web-0, web-1 and web-2")
	})
	t.Run("fixed port", func(t *testing.T) {
		run("blog", "blog-0", "80:8080")
		out := c.explain(t, "blog", "10.77.0.1:80 ok")
		testutil.Equal(t, c.request(t, lastURL(t, out, "URL")), allTo("blog-0"))
	})
	t.Run("range", func(t *testing.T) {
		for n := range 3 {
			run("api", fmt.Sprint("api-", n), "8080-8082:8080")
		}
		out := c.explain(t, "api", "one of 3 instances, and its stop is an outage", "\nURL: ")
		url := lastURL(t, out, "URL")
		only := regexp.MustCompile(`sends all requests to (\S+)`).FindStringSubmatch(out)[1]
		testutil.Equal(t, c.request(t, url), allTo(only))
		h.docker(t, "rm -f "+only)
		c.explain(t, "api", "2, 2 healthy", "No URL:")
		testutil.Equal(t, c.request(t, url), allTo("failed"))
	})
	t.Run("another resolver", func(t *testing.T) {
		writeFile(t, c.resolvConf, "nameserver 10.77.0.1\n")
		c.explain(t, "blog", "resolver is 10.77.0.1, not berth", "berth host install")
		writeFile(t, c.resolvConf, "nameserver 127.0.0.9\n")
		out := c.explain(t, "blog", "blog.service.consul does not resolve on this host", "berth host install")
		testutil.Equal(t, c.request(t, "http://blog.service.consul"), allTo("failed"))
		testutil.Equal(t, c.request(t, lastURL(t, out, "Works now")), allTo("blog-0"))
	})
}
