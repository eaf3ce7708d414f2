//go:build hosts

package lab

import (
	"flag"
	"path/filepath"
	"regexp"

	"berth/internal/testkit/testrelease"
)

var otherPackage = flag.String("package", "", "for Lab.Cluster: install this .deb, such as a release's, instead of a build")

// Cluster starts hosts with Compose and the images of ImportImages, and sets them up as docs/cluster.md says: the
// package, then `berth init`, which makes berth the resolver. The first is the server, and the others are clients. Each
// host first runs the scripts of prepare.
func (l *Lab) Cluster(size int, prepare ...string) (hosts []*Host) {
	for n := range size {
		hosts = append(hosts, l.NewHost(n+1))
	}
	l.BuildPackage()
	l.ShareCompose()
	join := ""
	for _, h := range hosts {
		h.Install(prepare...)
		printed := h.init(join)
		if join == "" {
			join = " -join " + l.ClientToken(printed)
		}
	}
	return hosts
}

// Install imports the images, runs the scripts, and installs Compose and the package, which Lab.Cluster provides.
func (h *Host) Install(prepare ...string) {
	h.Await("docker info")
	h.ImportImages()
	for _, script := range prepare {
		h.Sh(script)
	}
	h.Sh(InstallCompose + "; apt-get install -y /shared/berth_*.deb")
}

// InstallCompose is the command that gives a host Compose v2, after Lab.ShareCompose.
const InstallCompose = "install -D -t /usr/libexec/docker/cli-plugins /shared/docker-compose"

// ShareCompose puts Compose v2 into the shared directory.
func (l *Lab) ShareCompose() {
	Must(l.T, "cp", filepath.Join(enginePrograms(l), "../config/cli-plugins/docker-compose"), l.Shared)
}

// ShareDockerd puts Debian 13's dockerd into the shared directory. It also runs on Debian 12.
func (l *Lab) ShareDockerd() {
	Must(l.T, "cp", filepath.Join(enginePrograms(l), "dockerd"), l.Shared)
}

// BuildPackage puts the .deb and the web server into the shared directory.
func (l *Lab) BuildPackage() {
	if *otherPackage == "" {
		Must(l.T, "make", "-s", "deb", "DIST="+l.Shared, "GZIP_LEVEL=0")
	} else {
		Must(l.T, "cp", *otherPackage, l.Shared)
	}
	l.BuildWebapp()
}

// BuildRelease builds the .deb of a commit in testrelease, and returns its path on the hosts.
func (l *Lab) BuildRelease(commit string) string {
	source := filepath.Join(l.T.TempDir(), "source") // building writes there
	Must(l.T, "cp", "-r", testrelease.Source(l.T, commit), source)
	Must(l.T, "make", "-s", "-C", source, "deb", "GO="+testrelease.Compiler(l.T),
		"DIST="+filepath.Join(l.Shared, commit), "GZIP_LEVEL=0")
	return "/shared/" + commit + "/berth_*.deb"
}

// init runs `berth init` as a user would: where it stops with rules for the firewall, those, and then the command again.
func (h *Host) init(args string) (printed string) {
	printed, err := h.Try("berth init -yes" + args)
	if err == nil {
		return printed
	}
	if !h.FollowRules(printed) { // one refusal has to name all rules
		h.t.Fatal(err)
	}
	return h.Sh("berth init -yes" + args)
}

// JoinToken returns the last token that `berth init` has printed, which admits servers too.
func (l *Lab) JoinToken(printed string) string { return l.tokenAfter(".*", printed) }

// ClientToken returns the first one, which admits only clients.
func (l *Lab) ClientToken(printed string) string { return l.tokenAfter("", printed) }

func (l *Lab) tokenAfter(skipped, printed string) string {
	l.T.Helper()
	token := regexp.MustCompile(`(?ms)` + skipped + `^ *berth init -join (\S+)`).FindStringSubmatch(printed)
	if token == nil {
		l.T.Fatalf("no line for other hosts in:\n%s", printed)
	}
	return token[1]
}

// enginePrograms is the directory of Debian 13's Docker. The hosts' Debian 12 has no Compose v2.
func enginePrograms(l *Lab) string {
	return Must(l.T, "sh", "-c", "scripts/test/engine.sh trixie 2>/dev/null")
}
