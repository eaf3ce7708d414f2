package datadir

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
	"berth/internal/datadir/sealed"
	"berth/internal/testkit/testutil"
)

var update = flag.Bool("update", false, "write the table of formats in DESIGN.md")

// sharedFixtures are kept by the packages that decode them. All others are in testdata.
var sharedFixtures = map[*Spec]string{
	Docker:       "../../registrator/testdata/docker-health-v1.json",
	DockerRecent: "../../registrator/testdata/docker-recent-v1.json",
	HostClaims:   "../../daemon/internal/hostclaims/testdata/v1/host-claims.json",
	Notified:     "../problems/notify/testdata/notified-v1.json",
	Credentials:  "../join/hostcert/testdata/credentials.json",
	Peers:        "../../daemon/testdata/other-hosts.json",
	HostDNS:      "../host/hostdns/testdata/2220a5c/host-dns.json",
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	testutil.NoError(t, err)
	return data
}

// eachFixture runs a test for each row that File loads.
func eachFixture(t *testing.T, test func(t *testing.T, fixture File)) {
	for _, s := range specs {
		if s.corrupt != ownReader {
			t.Run(s.Name, func(t *testing.T) { test(t, s.At(cmp.Or(sharedFixtures[s], "testdata/"+s.Name))) })
		}
	}
}

func TestFile_RewritesFixturesByteForByte(t *testing.T) {
	eachFixture(t, func(t *testing.T, fixture File) {
		f := fixture.In(t.TempDir())
		ok, err := fixture.Load(nil, func(body []byte) error { return f.Save(string(body)) })
		testutil.NoError(t, err)
		testutil.Equal(t, ok, true)
		testutil.Equal(t, contentOf(t, f.Path), contentOf(t, fixture.Path))
		if sums, err := os.ReadFile(fixture.Path + sealed.Suffix); err == nil {
			testutil.Equal(t, contentOf(t, f.Path+sealed.Suffix), sums)
		}
	})
}

func TestFile_Missing(t *testing.T) {
	eachFixture(t, func(t *testing.T, fixture File) {
		testutil.NoError(t, fixture.In("").Save("kept nowhere"))
		for _, dir := range []string{"", t.TempDir()} {
			var log strings.Builder
			ok, err := fixture.In(dir).Load(slog.New(slog.NewTextHandler(&log, nil)), nil)
			if ok || err != nil || log.Len() > 0 {
				t.Errorf("in %q: loaded %v, error %v, log %q", dir, ok, err, &log)
			}
		}
	})
}

// loadUnusable checks that f is not loaded, and that either the error or the log names it.
func loadUnusable(t *testing.T, f File, want policy, decode func([]byte) error) error {
	t.Helper()
	var log strings.Builder
	ok, err := f.Load(slog.New(slog.NewTextHandler(&log, nil)), decode)
	testutil.Equal(t, ok, false)
	testutil.Equal(t, strings.Contains(fmt.Sprint(err), f.Path), want == refuse)
	testutil.Equal(t, strings.Contains(log.String(), f.Path), want != refuse)
	return err
}

func TestFile_Corrupt(t *testing.T) {
	eachFixture(t, func(t *testing.T, fixture File) {
		good := contentOf(t, fixture.Path)
		decode := func([]byte) error {
			if fixture.checksummed {
				t.Error("corrupt content passed the checksum")
			}
			return errors.New("invalid")
		}
		for name, content := range map[string][]byte{
			"empty": {}, "truncated": good[:len(good)/2], "zeros": make([]byte, len(good)),
			"appended": append(bytes.Clone(good), "\xff\xfe"...),
		} {
			t.Run(name, func(t *testing.T) {
				f := fixture.In(t.TempDir())
				testutil.NoError(t, f.Write(good))
				testutil.NoError(t, os.WriteFile(f.Path, content, 0o600))
				if err := loadUnusable(t, f, f.corrupt, decode); err != nil {
					testutil.Equal(t, strings.HasSuffix(err.Error(), f.recovery), true)
				}
				testutil.Equal(t, contentOf(t, f.Path), content)
				testutil.NoError(t, f.Write(good))
			})
		}
	})
}

func TestFile_Unreadable(t *testing.T) {
	eachFixture(t, func(t *testing.T, fixture File) {
		f := fixture.In(t.TempDir())
		testutil.NoError(t, os.MkdirAll(f.Path, 0o700)) // a mode would not stop root
		if err := loadUnusable(t, f, f.corrupt, nil); strings.Contains(fmt.Sprint(err), f.recovery) {
			t.Errorf("an intact file gets the remedy for corruption: %v", err)
		}
	})
}

func TestFile_Newer(t *testing.T) {
	eachFixture(t, func(t *testing.T, fixture File) {
		f := fixture.In(t.TempDir())
		path, content := f.Path, ""
		switch {
		case f.header != "":
			content = fmt.Sprintf(f.header, f.Version+1) + "body"
		case f.versionKey != "":
			content = fmt.Sprintf(`{%q: %d}`, f.versionKey, f.Version+1)
		case f.checksummed:
			path, content = f.Path+sealed.Suffix, "berth-sum 2\n"
		default: // the file has no place for a version
			testutil.Equal(t, f.newer, f.corrupt)
			return
		}
		testutil.NoError(t, disk.Replace(path, []byte(content), 0o600))
		err := loadUnusable(t, f, f.newer, nil)
		if err == nil {
			err = f.Save("older")
		}
		testutil.Equal(t, errors.Is(err, format.ErrNewer), f.newer != replace)
		testutil.Equal(t, string(contentOf(t, path)) == content, f.newer != replace)
	})
}

func TestLoadJSON(t *testing.T) {
	type value struct{ A, B string }
	for content, want := range map[string]value{
		"\ufeff{\r\n\"Version\": 1, \"A\": \"a\"}":         {A: "a"},
		`{"Version":1,"A":"\\","B":"\"#` + "\u00a0" + `"}`: {`\`, "\"#\u00a0"},
		`{"Version":1,"A":"a","B":2}`:                      {},
		`{"A":"a"}`:                                        {},
		`null`:                                             {},
	} {
		f := Docker.In(t.TempDir())
		testutil.NoError(t, f.Save(content))
		got, ok, err := LoadJSON[value](f, nil)
		if got != want || ok != (want != value{}) || err != nil {
			t.Errorf("%q: got %q, %v, %v", content, got, ok, err)
		}
	}
}

func TestMembership(t *testing.T) {
	for name, want := range map[string]int{
		"raft": 1, "serf": 1, "left": 1, "node-id.sum": 1, "cluster-id": 1, "replica.snapshot.journal": 1,
		"acl-tokens.json": 1, "cli.token": 1, "raft.before-join-1": 0, "services": 0, "docker.json": 0,
	} {
		matches := 0
		for _, pattern := range Membership() {
			if ok, _ := filepath.Match(pattern, name); ok {
				matches++
			}
		}
		if matches != want {
			t.Errorf("%s matches %d patterns, want %d", name, matches, want)
		}
	}
}

func TestDocs_TableOfFormats(t *testing.T) {
	const page = "DESIGN.md"
	const head = "| file | content | since | format | if corrupt | if newer | recovery |\n"
	policies := map[policy]string{refuse: "refused", replace: "replaced", preserve: "preserved"}
	want := "|---|---|---|---|---|---|---|"
	for _, s := range specs {
		version := strings.TrimPrefix(fmt.Sprint(s.Version), "0")
		if s.checksummed {
			version += ", .sum"
		}
		cells := []string{s.Name, s.purpose, s.since, version, policies[s.corrupt], policies[s.newer], s.recovery}
		want += "\n| " + strings.Join(cells, " | ") + " |"
	}
	before, rest, found := strings.Cut(string(contentOf(t, page)), head)
	got, after, _ := strings.Cut(rest, "\n\n")
	if *update && found {
		testutil.NoError(t, os.WriteFile(page, []byte(before+head+want+"\n\n"+after), 0o644))
	} else if got != want {
		t.Errorf("the table in %s is stale: run `go test ./internal/datadir -update`", page)
	}
}
