//go:build e2e

package docs

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// stack is a page and the demonstration of the same thing. They have
// ports and networks of their own, so that stacks may run at the same time.
type stack struct {
	name   string
	long   bool     // is left out under -short
	page   string   // read first; "" is none
	image  string   // of scripts/test/standin.sh, for the page
	script []string // of scripts/demo; nil is none
	says   []string // patterns of what it must say
}

const mysqlPage = "compose/mysql-failover/README.md"

var stacks = []stack{
	{"two-datacenters", true, "", "", []string{"demo-dc.sh"}, []string{
		`cold start, from docker compose up: \d+ ms`, `web\.service\.dc2\.consul\.\s+\d+\s+A`, `a write is accepted again: after \d+ ms`,
		`answered by dc2: after`, `answered by dc1: after`, `votes again`, `Done`,
	}},
	{"haproxy", false, "compose/README.md#haproxy", "haproxy", []string{"demo-proxy.sh", "haproxy", "nginx", "caddy"}, []string{
		`127.0.0.1:21182/: sent \d{3,}, failed 0\n`, `127.0.0.1:21382/: sent \d{3,}, failed 0\n`,
		`10 instances answer`, `only 2 instances answer`, `only the 2 new instances answer`,
		`requests sent \d{4,}, failed 0,`, `Done`,
	}},
	{"nginx", false, "compose/README.md#nginx", "nginx", nil, nil}, // under load in the demonstration of HAProxy
	{"caddy", false, "compose/README.md#caddy", "caddy", nil, nil}, // as well
	{"mysql-failover", true, mysqlPage, "mariadb", []string{"demo-mysql.sh"}, []string{
		`-MariaDB`, `mysql-2 has all three orders`,
		`seconds from kill to the name pointing at the replica: \d`, `one address or none, never the old one after the switch`, `Done`,
	}},
	{"traefik", false, "compose/README.md#traefik", "traefik", []string{"demo-proxy.sh", "traefik"}, []string{
		`10 instances answer`, `only 2 instances answer`, `requests sent \d{4,}, failed 0,`, `Done`,
	}},
}

// The demonstrations run as their make targets run them, and the recipes as a reader would.
func TestStacks_RunAndSayWhatTheyShould(t *testing.T) {
	dockertest.Require(t)
	requireBinary(t)
	h := newDockerHost(t)
	// Images first: stacks that run at the same time find them made.
	h.prepare(t, "make -s image && scripts/demo/webapp.sh && "+
		"scripts/test/standin.sh haproxy nginx caddy && scripts/demo/failover-image.sh")
	t.Run("images", func(t *testing.T) {
		t.Parallel()
		testImages(t, h)
	})
	for _, s := range stacks {
		t.Run(s.name, func(t *testing.T) {
			if s.long {
				testutil.Long(t)
			}
			t.Parallel()
			if s.name == "traefik" && os.Getenv("BERTH_TEST_TRAEFIK") == "" {
				t.Skip("Debian has no Traefik: name its binary in BERTH_TEST_TRAEFIK")
			}
			if s.page != "" {
				began := time.Now()
				sh, list := newShell(t, h.command), blocks(t, s.page)
				refuseOthers(t, s.page, list)
				sh.must("the official image or its stand-in", fmt.Sprintf(
					"%[1]s_IMAGE=$(scripts/test/standin.sh %[2]s); export %[1]s_IMAGE", strings.ToUpper(s.image), s.image))
				read(t, s.page, list, sh)
				t.Logf("%s in %v", s.page, time.Since(began).Round(time.Second))
			}
			if s.script == nil {
				return
			}
			began := time.Now()
			out, err := h.command("timeout 10m scripts/demo/" + strings.Join(s.script, " ")).CombinedOutput()
			t.Logf("%v in %v:\n%s", s.script, time.Since(began).Round(time.Second), out)
			testutil.NoError(t, err)
			for _, want := range s.says {
				if !regexp.MustCompile(want).Match(out) {
					t.Errorf("it does not say %q", want)
				}
			}
		})
	}
}
