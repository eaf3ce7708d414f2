//go:build e2e

// Package docs runs the commands of the user's pages, in order, as a reader would, and the
// demonstrations.
//
// A fenced block with the words `sh run` is run once and must succeed; `sh look` is run again until
// it does. Their output must be what a following `output` block says, with `...` for anything.
// `sh fails` must fail, and if an `output` block follows, it is run again until it fails with that on
// its standard output and error. A `yaml` or `json` block is a configuration that must validate.
// `sh move` needs several hosts, and is run by TestMigrate in test/e2e; `sh hosts` likewise by
// test/hosts, test/install, test/compat or test/e2e. Other blocks with `sh` are refused.
//
// A page runs in one shell in the repository's root, unless its fences name hosts, as in
// `sh run server-1 server-2`. Then every `sh run`, `sh look` and `sh fails` must do so, and runs on
// those hosts in turn, as root in an empty directory. `yaml server-1` writes the block there, to the
// file that its first line names: `# /etc/berth/FILE`. Readers do not see the names, so the prose
// must give them. Each host is a set of namespaces in which the package's agent is running:
// testdata/host has its files, and stand-ins for systemctl and journalctl. Except on the page about
// clusters by hand, `berth init` has joined them: the first and each server-N as servers.
//
// testdata/scaffold/NAME.sh prepares what NAME.md, of the guide or the reference, takes for granted.
// With named hosts it runs on each, before the agent starts.
package docs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// root is the repository's.
const root = "../.."

// block is one fenced block of a page.
type block struct {
	line  int
	kind  string   // what stands behind the fence, without the hosts
	hosts []string // where it runs or is written; none on a page with one shell
	text  string
}

// openBlock begins a block with the words behind its fence.
func openBlock(line int, words string) *block {
	for _, kind := range []string{"sh run", "sh look", "sh fails", "yaml"} {
		if hosts, ok := strings.CutPrefix(words, kind+" "); ok {
			return &block{line: line, kind: kind, hosts: strings.Fields(hosts)}
		}
	}
	return &block{line: line, kind: words}
}

// blocks reads the fenced blocks of a page, or of the section that its anchor names.
func blocks(t *testing.T, page string) []block {
	t.Helper()
	var list []block
	var open *block
	for i, line := range strings.Split(testutil.ReadPage(t, root, page), "\n") {
		kind, fence := strings.CutPrefix(line, "```")
		switch {
		case open == nil && fence:
			open = openBlock(i+1, kind)
		case open != nil && fence:
			list = append(list, *open)
			open = nil
		case open != nil:
			open.text += line + "\n"
		}
	}
	if open != nil {
		t.Fatalf("%s:%d: the block does not end", page, open.line)
	}
	return list
}

// runsHere reports whether the block has commands that this package runs.
func (b block) runsHere() bool {
	return strings.HasPrefix(b.kind, "sh ") && b.kind != "sh hosts" && b.kind != "sh move"
}

// commands is how many commands a block has: lines, without those that go on or only close.
func (b block) commands() int {
	n := 0
	goesOn := false
	for line := range strings.Lines(b.text) {
		line = strings.TrimSpace(line)
		if line != "" && !goesOn && !strings.HasPrefix(line, "#") {
			n++
		}
		goesOn = strings.HasSuffix(line, `\`)
	}
	return n
}

// ran counts the commands of all pages.
var ran atomic.Int32

// scaffoldOf is the script testdata/scaffold/NAME.sh of a page NAME.md, or empty.
func scaffoldOf(t *testing.T, page string) string {
	t.Helper()
	name := strings.TrimSuffix(filepath.Base(page), ".md") + ".sh"
	text, err := os.ReadFile(filepath.Join("testdata/scaffold", name))
	if !errors.Is(err, fs.ErrNotExist) {
		testutil.NoError(t, err)
	}
	return string(text)
}

// withScaffold adds the page's scaffold to its blocks, since the scaffold's docker commands need an engine too.
func withScaffold(t *testing.T, page string, list []block) []block {
	t.Helper()
	return append(slices.Clone(list), block{kind: "sh run", text: scaffoldOf(t, page)})
}

// scaffold prepares what a page takes for granted on a reader's host, in the repository's root.
func scaffold(t *testing.T, page string, sh *shell) {
	t.Helper()
	sh.must("the scaffold of "+page, scaffoldOf(t, page))
}

// read runs the blocks of a page in a shell.
func read(t *testing.T, page string, list []block, sh *shell) {
	t.Helper()
	runBlocks(t, page, list, func(block) []*shell { return []*shell{sh} })
}

// runBlocks runs each block in the shells that where gives for it.
func runBlocks(t *testing.T, page string, list []block, where func(block) []*shell) {
	t.Helper()
	count := 0
	for i, b := range list {
		at := fmt.Sprintf("%s:%d", page, b.line)
		hasOutput := i+1 < len(list) && list[i+1].kind == "output"
		for _, sh := range where(b) {
			switch {
			case b.kind == "sh run" && hasOutput:
				if out := sh.must(at, b.text); !testutil.MatchesPage(out, list[i+1].text) {
					t.Errorf("%s gives\n%s\nwant\n%s", at, out, list[i+1].text)
				}
			case b.kind == "sh run":
				sh.must(at, b.text)
			case b.kind == "sh fails" && hasOutput:
				sh.lookAtFailure(at, b.text, list[i+1].text)
			case b.kind == "sh fails":
				if out, err := sh.run(b.text); err == nil {
					t.Fatalf("%s: it does not fail:\n%s", at, out)
				}
			case b.kind == "sh look" && hasOutput:
				sh.look(at, b.text, list[i+1].text)
			case b.kind == "sh look":
				t.Fatalf("%s: no output block follows", at)
			case b.kind == "yaml" && len(b.hosts) > 0:
				sh.writeConfig(at, b.text)
				continue
			default:
				continue
			}
			count += b.commands()
		}
	}
	ran.Add(int32(count))
	t.Logf("%s: %d commands ran", page, count)
}

// generated pages, and those for developers: nothing to run there.
var notRead = []string{"docs/reference/config.md", "docs/reference/http-api.md", "docs/architecture.md", "docs/decisions"}

// pages are the README and all that lies below docs, for users.
func pages(t *testing.T) []string {
	t.Helper()
	list := []string{"README.md"}
	err := filepath.WalkDir(filepath.Join(root, "docs"), func(path string, d fs.DirEntry, err error) error {
		rel, _ := filepath.Rel(root, path)
		if slices.Contains(notRead, rel) {
			if d.IsDir() {
				return fs.SkipDir
			}
			return err
		}
		if err == nil && filepath.Ext(path) == ".md" {
			list = append(list, rel)
		}
		return err
	})
	testutil.NoError(t, err)
	return list
}

// Each page is read on hosts of its own, with an engine of its own where it speaks of containers.
// TestStacks_RunAndSayWhatTheyShould runs the pages of the example stacks, which share one engine.
func TestPages_EveryCommandWorks(t *testing.T) {
	dockertest.Require(t)
	requireBinary(t)
	began := time.Now()
	count := 0
	t.Run("pages", func(t *testing.T) {
		for _, page := range pages(t) {
			list := blocks(t, page)
			refuseOthers(t, page, list)
			if !slices.ContainsFunc(list, block.runsHere) {
				continue
			}
			count++
			t.Run(page, func(t *testing.T) {
				t.Parallel()
				if len(hostNames(list)) > 0 {
					readOnHosts(t, page, list)
					return
				}
				sh := newShell(t, hostFor(t, withScaffold(t, page, list)).command)
				scaffold(t, page, sh)
				if page == "docs/quickstart.md" {
					list = readUntilFault(t, page, list, sh)
				}
				read(t, page, list, sh)
			})
		}
	})
	t.Logf("%d pages read in %v", count, time.Since(began).Round(time.Second))
}

// readUntilFault runs the quickstart's set-up, which must leave no warning in the log or among the problems. It returns
// the other blocks.
func readUntilFault(t *testing.T, page string, list []block, sh *shell) []block {
	t.Helper()
	fault := slices.IndexFunc(list, func(b block) bool { return strings.Contains(b.text, "docker pause") })
	read(t, page, list[:fault], sh)
	sh.look("the web UI's problems", `curl -fsS 127.0.0.1:8500/v1/health/problems |
		grep -o '"Kind": *"[^"]*' | grep -v disk-full | wc -l`, "0")
	for _, line := range warningLine.FindAllString(sh.must("the log", "docker compose logs berth"), -1) {
		t.Errorf("the quickstart warns: %s", line)
	}
	return list[fault:]
}

// kinds are what may stand behind a fence.
var kinds = []string{"", "output", "yaml", "json", "nginx", "go", "sh run", "sh look", "sh fails", "sh move", "sh hosts"}

// refuseOthers makes sure that no block of commands is left out, and that no plain block holds some.
func refuseOthers(t *testing.T, page string, list []block) {
	t.Helper()
	for _, b := range list {
		if !slices.Contains(kinds, b.kind) {
			t.Errorf("%s:%d: a block of %q is not run: say one of %q", page, b.line, b.kind, kinds)
		}
		if first, _, _ := strings.Cut(b.text, " "); b.kind == "" && slices.Contains([]string{"berth", "docker", "make", "curl", "dig", "sudo", "$"}, first) {
			t.Errorf("%s:%d: a block without a kind begins with the command %s, which no test runs", page, b.line, first)
		}
	}
}

// The examples of configuration are what an agent takes.
func TestPages_EveryConfigurationValidates(t *testing.T) {
	requireBinary(t)
	for _, page := range append(pages(t), mysqlPage) {
		for _, b := range blocks(t, page) {
			if b.kind != "yaml" && b.kind != "json" {
				continue
			}
			file := filepath.Join(t.TempDir(), "berth."+b.kind)
			testutil.NoError(t, os.WriteFile(file, []byte(b.text), 0o600))
			if out, err := exec.Command(filepath.Join(root, "bin/berth"), "validate", file).CombinedOutput(); err != nil {
				t.Errorf("%s:%d: %v: %s\n%s", page, b.line, err, out, b.text)
			}
		}
	}
}

// A setting that a page about DNS or security names is one of the reference.
func TestPages_SettingsExist(t *testing.T) {
	settings, err := os.ReadFile(filepath.Join(root, "docs/reference/config.md"))
	testutil.NoError(t, err)
	known := map[string]bool{
		"accepted_payload_size": true, "last_known": true, "group_add": true, "my_app": true, // HAProxy's, a value, Docker's, and a service
		"net.ipv4.neigh.default.gc_thresh2": true, "gc_thresh3": true, // the kernel's
		"consul_sd_configs": true,                                          // Prometheus's
		"network_mode":      true, "depends_on": true, "enable_ipv6": true, // Compose's
		"dns_prefer": true, "dns_limit": true, "dns_hold": true, // metadata
	}
	for _, m := range regexp.MustCompile("(?m)^\\| (`[^|]+)").FindAllSubmatch(settings, -1) {
		for _, key := range regexp.MustCompile("`([a-z0-9_.*]+)`").FindAllSubmatch(m[1], -1) {
			path := strings.Split(string(key[1]), ".")
			for i := range path {
				known[strings.Join(path[i:], ".")] = true
				known[strings.Join(path[:i+1], ".")] = true
			}
		}
	}
	for _, name := range strings.Fields(`security cluster calling names reference/dns reference/acls reference/api-access
		reference/trust reference/init reference/datacenters reference/addresses reference/by-hand reference/limits
		reference/migration-dnsmasq`) {
		page := "docs/" + name + ".md"
		text, err := os.ReadFile(filepath.Join(root, page))
		testutil.NoError(t, err)
		for _, m := range regexp.MustCompile("`([a-z]+(?:[_.][a-z0-9]+)*_[a-z0-9_.]*[a-z0-9])[:`]").FindAllSubmatch(text, -1) {
			if key := string(m[1]); !known[key] {
				t.Errorf("%s names the setting %s, which docs/reference/config.md does not have", page, key)
			}
		}
	}
}

// Every page is at most two links from the README, which lists the guide and the index of the reference.
func TestPages_AreInAnIndex(t *testing.T) {
	const reference = "docs/reference/"
	for _, page := range append(pages(t), notRead...) {
		index, target := "README.md", page
		if name, ok := strings.CutPrefix(page, reference); ok && name != "README.md" {
			index, target = reference+"README.md", name
		}
		if page != "README.md" && !strings.Contains(prose(t, index), "("+target) {
			t.Errorf("%s does not name %s", index, page)
		}
	}
}

// Links in all Markdown files lead to a file, and to a heading if they name one.
func TestPages_LinksLeadSomewhere(t *testing.T) {
	for _, page := range markdownFiles(t) {
		text := codeSpan.ReplaceAllString(prose(t, page), "")
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			target, anchor := page, m[2]
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(filepath.Join(root, target)); err != nil {
				t.Errorf("%s: the link to %s leads nowhere", page, m[1])
			} else if anchor != "" && filepath.Ext(target) == ".md" && !slices.Contains(anchors(prose(t, target)), anchor) {
				t.Errorf("%s: %s has no heading for #%s", page, target, anchor)
			}
		}
	}
}

func requireBinary(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(root, "bin/berth")); err != nil {
		t.Fatalf("run `make build` first: %v", err)
	}
}
