package image

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func isCommand(word string) bool {
	return slices.Contains([]string{"agent", "members", "registrator", "watch"}, word)
}

// describe returns the arguments of c, and after a colon its properties.
func describe(c Command) string {
	text := strings.Join(c.Args, " ") + ":"
	for i, set := range []bool{c.Foreign, c.Consul, c.Direct, c.Unprivileged} {
		if set {
			text += []string{" foreign", " consul", " direct", " unprivileged"}[i]
		}
	}
	return text
}

func TestDetect_NeedsTheMarker(t *testing.T) {
	root := t.TempDir()
	if m := detect(root, nil); m != nil || m.HealthSocket() != "" {
		t.Fatal("a host is taken for an image")
	}
	testutil.NoError(t, os.WriteFile(root+marker, []byte("dropin\n"), 0o644))
	testutil.Equal(t, detect(root, nil).DropIn, true)
}

func TestParse(t *testing.T) {
	const script = "/berth -script /usr/local/bin/docker-entrypoint.sh "
	for line, want := range map[string]string{
		"/berth":                                ":",
		"/berth agent -dev":                     "agent -dev:",
		"/berth -version":                       "-version:",
		"/berth --help":                         "--help:",
		"/berth membres":                        "membres:",
		"/berth registrator consul://c":         "registrator consul://c:",
		"/berth consul agent -dev":              "agent -dev: consul direct",
		"/berth /bin/consul members":            "members: consul direct",
		"/berth -server -join consul:8301":      "agent -server -join consul:8301: consul",
		"/berth -internal consul://c:8500":      "registrator -internal consul://c:8500: consul",
		"/berth --ip=10.0.0.1 consul:":          "registrator --ip=10.0.0.1 consul:: consul",
		"/berth -retry-interval 5 consul://c":   "registrator -retry-interval 5 consul://c: consul",
		"/berth etcd://e:2379":                  "registrator etcd://e:2379: consul",
		"/berth sh -c true":                     "sh -c true: foreign",
		"/berth -script /bin/curl -f URL":       "/bin/curl -f URL: foreign",
		"consul members":                        "members: consul direct",
		"/bin/registrator -internal consul://c": "registrator -internal consul://c: consul",
		script + "agent -dev":                   "agent -dev: consul unprivileged",
		script + "watch":                        "watch: consul unprivileged",
		script + "consul agent":                 "agent: consul direct unprivileged",
		script + "/bin/consul agent":            "agent: consul direct",
		script + "berth agent":                  "agent:",
		script + "docker-entrypoint.sh agent":   "agent: consul unprivileged",
		script + "-internal consul://c":         "registrator -internal consul://c: consul",
		script + "/start.sh agent":              "/start.sh agent: foreign consul",
	} {
		t.Setenv("PATH", "")
		if got := describe(new(Image).Parse(strings.Fields(line), isCommand)); got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestParse_ProgramsOfTheDropIn(t *testing.T) {
	bin := t.TempDir()
	t.Setenv("PATH", bin)
	for _, name := range []string{"sleep", "watch", entrypoint} {
		testutil.NoError(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"), 0o755))
	}
	for word, foreign := range map[string]bool{
		"sleep": true, "watch": false, "membres": false, entrypoint: true,
	} {
		c := (&Image{DropIn: true}).Parse([]string{"/berth", word}, isCommand)
		if c.Foreign != foreign {
			t.Errorf("%s: got %s", word, describe(c))
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("/berth consul agent -dev")
	f.Add("/berth -script docker-entrypoint.sh -internal consul:")
	f.Fuzz(func(t *testing.T, line string) {
		argv := strings.Split(line, " ")
		c := new(Image).Parse(argv, isCommand)
		if c.Foreign && len(c.Args) == 0 {
			t.Errorf("%q: no program", line)
		}
		if n := len(c.Args) - 1; n > 0 && !slices.Equal(c.Args[1:], argv[len(argv)-n:]) {
			t.Errorf("%q: the arguments have changed to %q", line, c.Args)
		}
	})
}
