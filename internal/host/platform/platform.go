// Package platform says whether this build may use what only Linux has.
//
// The build tag portable selects the code for macOS on Linux, so that tests can run it there. Code that compiles
// everywhere therefore asks Linux instead of runtime.GOOS.
package platform

// ResolverDir is where macOS looks up the name server of a domain, in a file with the domain's name: see resolver(5).
const ResolverDir = "/etc/resolver"

// SystemDataDir is the data directory of the packages and of `berth init`.
const SystemDataDir = "/var/lib/berth"

// DataDir is the usual data directory, where commands look for the agent's socket. On a Mac the agent is a user's.
func DataDir(home string) string {
	if Linux {
		return SystemDataDir
	}
	return home + "/.berth"
}
