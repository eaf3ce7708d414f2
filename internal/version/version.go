// Package version identifies this build. The file VERSION is the one source of the release
// number: the program embeds it, and the scripts that build images and packages read it.
package version

import (
	_ "embed" // for VERSION
	"runtime/debug"
	"strings"
	"sync"
)

//go:embed VERSION
var number string

// commit is set with -ldflags -X by builds in which the go command sees no repository.
var commit string

// commitLength is the length that Consul uses in its gossip tag "build".
const commitLength = 8

// Number returns the release number, such as "1.2.3".
func Number() string { return strings.TrimSpace(number) }

// Commit returns the abbreviated hash of the commit that was built, or "" if it is unknown.
func Commit() string { return builtCommit() }

var builtCommit = sync.OnceValue(func() string {
	info, _ := debug.ReadBuildInfo() // nil without module support
	return commitOf(commit, info)
})

func commitOf(linked string, info *debug.BuildInfo) string {
	hash := linked
	// A program that imports berth as a library is stamped with a commit of its own repository.
	if hash == "" && info != nil && info.Main.Path == "berth" {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				hash = s.Value
			}
		}
	}
	return hash[:min(len(hash), commitLength)]
}

// Consul is the version of Consul whose API this agent has. Clients ask for it.
const Consul = "1.21.4"
