package version

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

func TestNumber_IsSemantic(t *testing.T) {
	if !regexp.MustCompile(`^\d+\.\d+\.\d+$`).MatchString(Number()) {
		t.Errorf("VERSION holds %q", Number())
	}
}

func TestNumber_IsTheImageLabel(t *testing.T) {
	text, err := os.ReadFile("../../Dockerfile")
	if want := "ARG VERSION=" + Number() + "\n"; !strings.Contains(string(text), want) {
		t.Errorf("the Dockerfile must have %q (%v)", want, err)
	}
}

func TestCommit(t *testing.T) {
	stamped := func(module string) *debug.BuildInfo {
		return &debug.BuildInfo{
			Main:     debug.Module{Path: module},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}},
		}
	}
	for _, c := range []struct {
		name, linked string
		info         *debug.BuildInfo
		want         string
	}{
		{"go build", "", stamped("berth"), "01234567"},
		{"the linker flag wins", "fedcba9876", stamped("berth"), "fedcba98"},
		{"a short hash", "fedc", nil, "fedc"},
		{"imported as a library", "", stamped("example.com/other"), ""},
		{"unknown", "", nil, ""},
	} {
		if got := commitOf(c.linked, c.info); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
