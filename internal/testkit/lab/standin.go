//go:build hosts

package lab

import "path/filepath"

// GiveImage gives the hosts' engines a program of scripts/test/standin.sh under the name that a Compose file uses, such
// as caddy:2. That is the official image if this machine can get it, and otherwise a stand-in. The official name does no
// harm there, because a host's engine ends with the test.
func (l *Lab) GiveImage(program, name string, hosts ...*Host) {
	l.T.Helper()
	// The script's remarks go to its standard error, which is shown only if it fails.
	image := Must(l.T, "bash", "-c", `exec 3>&1; log=$(scripts/test/standin.sh "$0" 2>&1 >&3) || { echo "$log"; exit 1; }`, program)
	archive := "image-" + program + ".tar"
	Must(l.T, "docker", "save", "-o", filepath.Join(l.Shared, archive), image)
	for _, h := range hosts {
		h.Sh("docker load -i /shared/" + archive + "; docker tag " + image + " " + name)
	}
}
