package dnsmasq

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

// numbered repeats a line, which may use %[1]s for an address and %[2]d for a number.
func numbered(n int, line string) string {
	var sb strings.Builder
	for i := range n {
		fmt.Fprintf(&sb, line+"%.0[2]s\n", fmt.Sprintf("10.9.%d.%d", i>>8, i&255), fmt.Sprint(i))
	}
	return sb.String()
}

func wantLimit(t *testing.T, problems []string, limit int) {
	t.Helper()
	if len(problems) != 1 || !strings.Contains(problems[0], fmt.Sprintf("over the limit of %d ", limit)) {
		t.Errorf("got %.200q, want the limit of %d", problems, limit)
	}
}

func TestLimits_Lines(t *testing.T) {
	testutil.Long(t)
	agent := testAgent
	agent.Lookup = nil
	for line, c := range map[string]struct{ lines, limit int }{
		"server=%[1]s":                  {maxServers, maxServers},
		"server=/a/%[1]s":               {maxServers, maxServers},
		"server=/n%[2]s/h%[2]s":         {maxServers, maxServers},
		"server=/n%[2]s/%[1]s":          {maxListed, maxListed},
		"rev-server=0.0.0.0/1":          {maxReverseZones / 128, maxReverseZones},
		"synth-domain=a,10.0.0.0/8":     {maxListed, maxListed},
		"domain=a,10.0.0.0/8":           {maxListed, maxListed},
		"interface-name=a,eth0":         {maxListed, maxListed},
		"bogus-nxdomain=%[1]s":          {maxListed, maxListed},
		"alias=%[1]s,10.0.0.1":          {maxListed, maxListed},
		"filter-rr=TXT":                 {maxListed, maxListed},
		"addn-hosts=/nonexistent/%[2]s": {maxListed, maxListed},
		"resolv-file=/nonexistent":      {maxListed, maxListed},
		"listen-address=%[1]s":          {maxListed, maxListed},
		"interface=eth%[2]s":            {maxListed, maxListed},
		"conf-file=/dev/null":           {maxFiles, maxFiles},
	} {
		t.Run(line, func(t *testing.T) {
			_, problems := parseText(agent, numbered(c.lines, line))
			testutil.Equal(t, len(problems), 0)
			_, problems = parseText(agent, numbered(c.lines+1, line))
			wantLimit(t, problems, c.limit)
		})
	}
	mustParse(t, strings.Repeat("server=10.0.0.1\n", maxServers+1))
	mustParse(t, strings.Repeat("#", maxLine))
	_, problems := parseText(agent, strings.Repeat("#", maxLine+1))
	wantLimit(t, problems, maxLine)
}

// Each file includes the next one twice, which is read once.
func TestLimits_Depth(t *testing.T) {
	files := map[string]string{fmt.Sprint(maxDepth): ""}
	for i := range maxDepth {
		files[fmt.Sprint(i)] = strings.Repeat(fmt.Sprintf("conf-file=DIR/%d\n", i+1), 2)
	}
	dir := writeFiles(t, files)
	c, _ := Load([]string{dir + "/1"}, testAgent)
	testutil.Equal(t, len(c.Files), maxDepth)
	_, problems := Load([]string{dir + "/0"}, testAgent)
	wantLimit(t, problems, maxDepth)
}

func TestLimits_FilesThatAreNotRead(t *testing.T) {
	dir := writeFiles(t, map[string]string{"main": "conf-file=DIR/huge", "huge": ""})
	testutil.NoError(t, os.Truncate(filepath.Join(dir, "huge"), maxBytes))
	testutil.NoError(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, problems := Load([]string{dir + "/main"}, testAgent)
	wantLimit(t, problems, maxBytes>>20)
	for _, name := range []string{"/dev/zero", dir + "/pipe"} {
		_, problems = Load([]string{name}, testAgent)
		testutil.Equal(t, problems, []string{"dnsmasq_conf: " + name + " is not a regular file"})
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 1<<20 {
		t.Errorf("the refusals took %d bytes", after.TotalAlloc-before.TotalAlloc)
	}
}

// A hosts file that is given as a configuration file has a problem in each line.
func TestLimits_ReadingEndsWithTheLastMessage(t *testing.T) {
	p := newParser(testAgent)
	p.parse("f", numbered(maxMessages+1, "%[1]s ads.example")+"no-hosts")
	testutil.Equal(t, p.noHosts, false)
}
