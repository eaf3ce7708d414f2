//go:build hosts

package install

import (
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
	"berth/internal/version"
)

// target is an architecture by the name that each tool has for it.
type target struct{ name, goarch, deb, rpm, qemu string }

var targets = []target{
	{"amd64", "amd64", "amd64", "x86_64", ""},
	{"arm64", "arm64", "arm64", "aarch64", "qemu-aarch64"},
	{"armv7", "arm", "armhf", "armv7hl", "qemu-arm"},
}

func (a target) files() (tarball, deb, rpm string) {
	v := version.Number()
	return "berth_" + v + "_linux_" + a.name + ".tar.gz", "berth_" + v + "_" + a.deb + ".deb", "berth-" + v + "-1." + a.rpm + ".rpm"
}

func TestDist(t *testing.T) {
	testutil.Long(t)
	checkout := filepath.Join(t.TempDir(), "berth")
	dist := filepath.Join(checkout, "dist")
	clone(t, checkout)

	listsManualWithoutGit(t, checkout)

	// First, while the clone is fresh.
	_, deb, _ := targets[1].files()
	sh(t, checkout, "ARCH=arm64 make deb HOMEPAGE=https://example.com/ GZIP_LEVEL=0")
	testutil.Equal(t, sh(t, dist, "dpkg-deb -f "+deb+" Homepage Architecture"), "Homepage: https://example.com/\nArchitecture: arm64")
	refused(t, "ARCH=vax is unknown")(try(checkout, "make deb ARCH=vax"))

	// Each command has a time limit, which compiling for all targets at once can exceed.
	for _, arch := range []string{"darwin-amd64", "darwin-arm64"} {
		sh(t, checkout, "make dist GZIP_LEVEL=0 ARCH="+arch)
	}
	sh(t, checkout, "make dist")
	testutil.Equal(t, sh(t, checkout, "git status --porcelain"), "")
	testutil.Equal(t, sh(t, dist, "sha256sum -c SHA256SUMS | grep -c OK; ls -A | wc -l"), "11\n12")
	for _, arch := range []string{"amd64", "arm64"} {
		t.Run("darwin-"+arch, func(t *testing.T) { checkDarwin(t, dist, arch) })
	}
	for _, a := range targets {
		t.Run(a.name, func(t *testing.T) {
			berth := checkContents(t, dist, a)
			if a.qemu != "" {
				checkAgent(t, a, berth)
			}
		})
	}

	t.Run("another user gets the same bytes from a source archive", func(t *testing.T) {
		other := filepath.Join(t.TempDir(), "source archive")
		sh(t, checkout, "umask 077; mkdir '"+other+"'; git archive HEAD | tar -xm --no-same-permissions -C '"+other+"'")
		sh(t, other, `umask 077
			export TZ=Pacific/Chatham USER=other GOFLAGS=-tags=other GOARM=5 BERTH_DATACENTER=other
			unshare --map-user=1234 --map-group=1234 --uts --keep-caps sh -c 'hostname other && make dist ARCH=armhf'`)
		testutil.Equal(t, sh(t, other, "cat dist/SHA256SUMS"), sh(t, dist, "grep -E 'armv7|armhf' SHA256SUMS"))
	})
}

// checkContents compares the three files of a target, and returns the path of its binary.
func checkContents(t *testing.T, dist string, a target) string {
	dir := t.TempDir()
	tarball, deb, rpm := a.files()
	tarball, deb, rpm = filepath.Join(dist, tarball), filepath.Join(dist, deb), filepath.Join(dist, rpm)
	listing := sh(t, dir, "mkdir tar; TZ=UTC tar -xvvzf '"+tarball+"' -C tar --strip-components 1")
	for line := range strings.Lines(listing) {
		contains(t, line, " root/root ", " 2024-02-03 04:05 ") // the time of the commit
	}
	berth := filepath.Join(dir, "tar/bin/berth")
	info, err := buildinfo.ReadFile(berth)
	testutil.NoError(t, err)
	contains(t, info.String(), "GOARCH="+a.goarch+"\n", "CGO_ENABLED=0")
	if a.name == "armv7" {
		contains(t, info.String(), "GOARM=7")
	}
	licenses := sh(t, dir, "cat tar/share/doc/berth/THIRD-PARTY-LICENSES")
	contains(t, licenses, "\nGo: LICENSE\n", ": NOTICE\n", "Mozilla Public License")
	for _, module := range info.Deps {
		contains(t, licenses, "\n"+module.Path+" "+module.Version+": ")
	}
	sh(t, dir, `cd tar/share
		grep -q 'berth agent' man/man1/berth.1
		for f in bash-completion/completions/berth zsh/site-functions/_berth fish/vendor_completions.d/berth.fish; do
			grep -q COMP_LINE $f
		done`)

	sh(t, dir, `dpkg-deb -R '`+deb+`' deb
		cd deb
		md5sum --quiet -c DEBIAN/md5sums
		for f in bin/berth share/doc/berth/THIRD-PARTY-LICENSES share/berth/{berth,defaults}.yaml \
			share/bash-completion/completions/berth share/fish/vendor_completions.d/berth.fish; do cmp usr/$f ../tar/$f; done
		cmp usr/share/zsh/vendor-completions/_berth ../tar/share/zsh/site-functions/_berth
		zcmp usr/share/man/man1/berth.1.gz ../tar/share/man/man1/berth.1`)
	testutil.Equal(t, sh(t, dir, "grep -E '^(Version|Architecture|Homepage)' deb/DEBIAN/control; find deb/etc -type f"),
		"Version: "+version.Number()+"\nArchitecture: "+a.deb)

	root, libraries := debroot(t, "rpm")
	tool := func(name string) string {
		return fmt.Sprintf("env '%s' RPM_CONFIGDIR='%s/usr/lib/rpm' '%[2]s/usr/bin/%s' --dbpath '%s/db' ", libraries, root, name, dir)
	}
	contains(t, sh(t, dir, tool("rpmkeys")+"--checksig --nosignature '"+rpm+"'"), "digests OK")
	sum := func(file string) string { return sh(t, dir, "sha256sum <tar/"+file+" | cut -c 1-64") }
	contains(t, sh(t, dir, tool("rpm")+`-qp --qf '%{ARCH} %{LICENSE}\n[%{FILENAMES} %{FILEMODES:perms} %{FILEDIGESTS}\n]' '`+rpm+"'"),
		a.rpm+" Apache-2.0\n",
		"/usr/bin/berth -rwxr-xr-x "+sum("bin/berth"),
		"/usr/lib/systemd/system/berth.service -rw-r--r-- "+sum("lib/systemd/system/berth.service"),
		"/usr/share/licenses/berth/THIRD-PARTY-LICENSES -rw-r--r-- "+sum("share/doc/berth/THIRD-PARTY-LICENSES"),
		"/usr/share/man/man1/berth.1.gz", "/usr/share/bash-completion/completions/berth")
	return berth
}

// checkDarwin examines an archive for macOS, whose binary cannot run here.
func checkDarwin(t *testing.T, dist, arch string) {
	dir := t.TempDir()
	sh(t, dir, "tar -xzf '"+dist+"/berth_"+version.Number()+"_darwin_"+arch+".tar.gz' --strip-components 1")
	testutil.Equal(t, sh(t, dir, "echo * share/*"), "bin share share/bash-completion share/doc share/fish share/man share/zsh")
	sh(t, dir, "test -x bin/berth && test -s share/doc/berth/docs/reference/macos.md")
	info, err := buildinfo.ReadFile(filepath.Join(dir, "bin/berth"))
	testutil.NoError(t, err)
	contains(t, info.String(), "GOOS=darwin\n", "GOARCH="+arch+"\n", "CGO_ENABLED=0")
	licenses := sh(t, dir, "cat share/doc/berth/THIRD-PARTY-LICENSES")
	for _, module := range info.Deps {
		contains(t, licenses, "\n"+module.Path+" "+module.Version+": ")
	}
}

// checkAgent writes to a server under qemu-user, restarts it, and looks up what it has written.
func checkAgent(t *testing.T, a target, berth string) {
	root, libraries := debroot(t, "qemu")
	qemu, dir := filepath.Join(root, "usr/bin", a.qemu), t.TempDir()
	port := func() string { return fmt.Sprint(testutil.FreePort(t)) }
	httpPort, dnsPort := port(), port()
	env := []string{libraries, "BERTH_HTTP_ADDR=127.0.0.1:" + httpPort, "BERTH_DNS_ADDR=127.0.0.1:" + dnsPort}
	args := []string{
		berth, "agent", "-server", "-bootstrap-expect", "1", "-bind", "127.0.0.1", "-data-dir", dir + "/data",
		"-http-port", httpPort, "-dns-port", dnsPort, "-server-port", port(), "-serf-lan-port", port(),
		"-serf-wan-port", port(), "-docker", "unix://" + dir + "/no-engine.sock",
	}
	start := func() (stop func() error) {
		agent := exec.CommandContext(t.Context(), qemu, args...)
		agent.Env = append(os.Environ(), libraries, testutil.NoResolver)
		agent.Stdout, agent.Stderr = t.Output(), t.Output()
		testutil.NoError(t, agent.Start())
		t.Cleanup(func() { _ = agent.Wait() }) // the context has ended it
		return func() error {
			testutil.NoError(t, agent.Process.Signal(syscall.SIGTERM))
			return agent.Wait()
		}
	}
	await := func(want string, command ...string) {
		t.Helper()
		testutil.Eventually(t, lab.Patience, time.Second, func() error {
			out, err := lab.Run(env, qemu, append([]string{berth}, command...)...)
			if err == nil && !strings.Contains(out, want) {
				err = fmt.Errorf("berth %q prints %q, want %q", command, out, want)
			}
			return err
		})
	}
	stop := start()
	await("Success", "kv", "put", "arch", a.name)
	await("web", "services", "register", "-name", "web", "-address", "192.0.2.7", "-port", "80")
	testutil.NoError(t, stop())
	stop = start()
	await(a.name, "kv", "get", "arch")
	await("192.0.2.7", "resolve", "web.service.consul")
	testutil.NoError(t, stop())
}
