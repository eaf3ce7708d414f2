//go:build hosts

package install

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

const (
	inCheckout = "cd /shared/berth; "
	// listFiles lists the places of programs and units.
	listFiles = `find /usr /opt /etc/systemd/system \( ! -type d -o -name '*berth*' \) | sort`
)

// lend lets the lab's hosts run a program of this machine, with this machine's libraries.
func lend(l *lab.Lab, name, program, libraries, arguments string) {
	sh(l.T, l.Shared, `
		mkdir -p lent/lib lent/bin
		cp "`+program+`" lent/`+name+`
		env '`+libraries+`' ldd lent/`+name+` | grep -o '/.* (' | sed 's/ ($//' | xargs -d '\n' cp -Lt lent/lib
		echo '#!/bin/sh
			exec /shared/lent/lib/ld-linux* --library-path /shared/lent/lib /shared/lent/`+name+` `+arguments+` "$@"' >lent/bin/`+name+`
		chmod 755 lent/bin/`+name)
}

// machine is a host without Go. Its user `dev` owns the checkout.
type machine struct {
	*lab.Host
	files, resolver string // before any installation
	shared          string // this machine's path of /shared
}

func newMachine(l *lab.Lab, h *lab.Host) *machine {
	rpm, libraries := debroot(l.T, "rpm")
	lend(l, "make", "$(command -v make)", "LD_LIBRARY_PATH=", "")
	// rpm's database does not know what dpkg has installed.
	lend(l, "rpm", rpm+"/usr/bin/rpm", libraries, "--nodeps")
	sh(l.T, l.Shared, "cp -R '"+rpm+"/usr/lib/rpm' lent/rpm-config")
	// rpm 6 requires signatures by default, and this makes any version do so.
	sh(l.T, l.Shared, "echo '%_pkgverify_level all' >>lent/rpm-config/macros")
	h.Env = []string{"RPM_CONFIGDIR=/shared/lent/rpm-config"}
	h.Await("docker info")
	h.ImportImages()
	h.Sh(`! command -v go || exit 1
		cp /shared/lent/bin/* /usr/bin/
		ln -s env /usr/bin/sudo # the scripts run as root already
		useradd -m dev
		chown -R dev: /shared/berth
		cp /shared/berth/dist/berth* .`)
	return &machine{h, h.Sh(listFiles), h.Sh("cat /etc/resolv.conf"), l.Shared}
}

// works takes a new installation through `berth init` to the name of a labelled container.
func (m *machine) works(t *testing.T, berth string) {
	t.Helper()
	m.Await("'" + berth + "' health")
	testutil.Equal(t, m.Sh(`systemctl is-enabled berth
		pid=$(systemctl show -p MainPID --value berth)
		ps -o user= -p "$pid"
		readlink /proc/$pid/exe
		stat -c '%a %U:%G' /etc/berth /etc/berth/berth.yaml /etc/berth/00-defaults.yaml /var/backups/berth`),
		"enabled\nberth\n"+berth+"\n750 root:berth\n640 root:berth\n640 root:berth\n700 berth:berth")
	m.Await("systemctl is-active berth-shutdown")
	m.hasManual(t, strings.TrimSuffix(berth, "/bin/berth"))
	m.Sh("systemctl reset-failed docker; '" + berth + "' init -yes") // which restarts Docker
	m.Sh("docker run -d --name web -p 8081:8080 -l SERVICE_8080_NAME=web webapp; '" + berth + "' wait -timeout 1m web")
	contains(t, m.Sh("getent hosts web.service.consul"), m.IP+" ")
	for _, user := range []string{"root", "dev"} { // neither has a token, and ACLs deny by default
		testutil.Equal(t, m.Sh("COMP_LINE='berth drain w' runuser -G docker -u "+user+" '"+berth+"'"), "web")
	}
	contains(t, m.Sh("curl -s --unix-socket /var/lib/berth/cli.sock 'http://localhost/v1/agent/reach/web?snippets'"),
		`"curl http://web.service.consul:8081"`)
	m.Sh("docker rm -f web; echo '# mine' >>/etc/berth/berth.yaml; '" + berth + "' kv put kept yes")
}

// upgrades installs again, which must restart the agent and leave the configuration alone.
func (m *machine) upgrades(t *testing.T, berth, command string) {
	t.Helper()
	const pid = "systemctl show -p MainPID --value berth"
	before := m.Sh("rm /etc/berth/00-defaults.yaml; " + pid)
	m.Sh(command)
	if m.Sh(pid) == before {
		t.Error("the upgrade has not restarted the agent")
	}
	m.Await("[ $('" + berth + "' kv get kept) = yes ] && getent hosts consul.service.consul")
	testutil.Equal(t, m.Sh("ls /etc/berth"), "berth.yaml\nzz-init.yaml")
}

// removed checks that the host has its resolver back, and still the configuration and the data.
func (m *machine) removed(t *testing.T) {
	t.Helper()
	testutil.Equal(t, m.Sh("cat /etc/resolv.conf"), m.resolver)
	m.Sh(`getent hosts example.com
		grep '# mine' /etc/berth/berth.yaml
		test -s /var/lib/berth/node-id
		! systemctl is-active berth-shutdown || exit 1
		! pgrep -x berth`)
}

// reset checks that no file is left, and deletes what is kept on purpose.
func (m *machine) reset(t *testing.T) {
	t.Helper()
	if m.Sh(listFiles) != m.files {
		t.Fatalf("the files have changed; berth's are:\n%s", m.Sh(listFiles+" | grep berth || true"))
	}
	m.Sh("rm -rf /etc/berth /var/lib/berth /var/backups/berth; ! id berth || userdel berth")
}

func TestInstall(t *testing.T) {
	l, page := lab.New(t), lab.ReadPage(t, "docs/install.md#as-a-service")
	reference := lab.ReadPage(t, "docs/reference/packages.md")
	h := l.NewHost(1)
	checkout := filepath.Join(l.Shared, "berth")
	clone(t, checkout)
	refused(t, "nothing is built yet")(try(checkout, "make install GO=no-go DESTDIR='"+t.TempDir()+"'"))
	sh(t, checkout, page.Command("make"))
	sh(t, checkout, "make dist GZIP_LEVEL=0 ARCH="+runtime.GOARCH)
	installBelowDestdir(t, checkout)
	l.BuildWebapp()
	m := newMachine(l, h)

	t.Log("the Debian package")
	m.Sh(page.Command("sudo apt-get install"))
	m.works(t, "/usr/bin/berth")
	refused(t, "the package berth is installed")(m.Try(inCheckout + "make install"))
	refused(t, "belongs to the package")(m.Try(inCheckout + "make uninstall PREFIX=/usr"))
	m.Sh("mv /etc/berth/berth.yaml /etc/berth/mine.yaml; dpkg -i berth_*.deb; mv /etc/berth/mine.yaml /etc/berth/berth.yaml")
	m.Sh(page.Command("sudo apt-get remove"))
	m.removed(t)
	m.Sh("apt-get purge -y berth")
	m.reset(t)

	t.Log("the rpm")
	m.Sh(page.Command("sudo rpm -U"))
	m.works(t, "/usr/bin/berth")
	m.upgrades(t, "/usr/bin/berth", "rpm --reinstall --nosignature berth-*.rpm")
	m.Sh("rpm -V berth; " + page.Command("sudo rpm -e"))
	m.removed(t)
	m.reset(t)

	t.Log("the tarball, with a prefix that systemd does not search")
	const prefix = "export PREFIX='/opt/my tools'; "
	m.Sh(prefix + page.Command("tar") + "\n" + page.Command("sudo berth_*/install.sh"))
	m.works(t, "/opt/my tools/bin/berth")
	m.Sh(prefix + page.Command("sudo berth_*/install.sh uninstall"))
	m.removed(t)
	m.reset(t)

	t.Log("the source")
	m.Sh(inCheckout + page.Command("sudo make install"))
	m.works(t, "/usr/local/bin/berth")
	m.upgrades(t, "/usr/local/bin/berth", inCheckout+"make install")
	m.Sh("man -w berth; cp -p /etc/resolv.conf good; ln -sf /root/good /etc/resolv.conf")
	refused(t, "nothing was removed")(m.Try(inCheckout + "make uninstall"))
	m.Sh("getent hosts example.com; mv good /etc/resolv.conf")
	m.Sh(inCheckout + page.Command("sudo make uninstall"))
	m.removed(t)
	m.reset(t)
	testutil.Equal(t, m.Sh("find /shared/berth ! -user dev"), "")

	t.Log("the source, without root")
	asDev := func(script string) string { return "su dev -c 'set -e; " + inCheckout + script + "'" }
	refused(t, "cannot write to /usr/local/bin")(m.Try(asDev("make install")))
	m.Sh(asDev(reference.Command("make install PREFIX") + "; $HOME/.local/bin/berth version; make uninstall PREFIX=$HOME/.local"))
	testutil.Equal(t, m.Sh("find /home/dev/.local /etc/berth* ! -type d 2>/dev/null || true"), "")
	refused(t, "is newer than the build")(m.Try(inCheckout + "touch -c kv.go; make install"))
	m.reset(t)
	page.RequireAllUsed()
	reference.RequireAllUsed()
}

// installBelowDestdir does what a distribution's packager does.
func installBelowDestdir(t *testing.T, checkout string) {
	dir := filepath.Join(t.TempDir(), "dest dir")
	const noGo = " GO=no-go" // the files are staged already
	vars := noGo + " DESTDIR='" + dir + "' PREFIX=/opt/berth"
	sh(t, checkout, "umask 077; make install"+vars)
	contains(t, sh(t, dir, "cat opt/berth/lib/systemd/system/berth.service"),
		"\nExecStart=/opt/berth/bin/berth agent", "\nConditionFileIsExecutable=/opt/berth/bin/berth\n")
	testutil.Equal(t, sh(t, dir, "find opt ! -perm -444"), "")
	// A missing file would be one that install.sh does not list.
	testutil.Equal(t, sh(t, dir, "cd opt/berth; find . -type f | sort"),
		sh(t, checkout, "cd build/stage/current; find . -type f ! -name install.sh | sort"))
	sh(t, dir, "echo mine >etc/berth/berth.yaml")
	// A page that only the previous version had.
	sh(t, dir, "cd opt/berth; echo share/doc/berth/old.md | tee share/doc/berth/old.md >>share/berth/manual.list")
	sh(t, checkout, "make install"+vars+"; make uninstall"+vars)
	testutil.Equal(t, sh(t, dir, "find . ! -type d; cat etc/berth/berth.yaml"), "./etc/berth/berth.yaml\nmine")
	refused(t, "not an absolute path")(try(checkout, "make install"+vars+" PREFIX=local"))
	refused(t, "has a character")(try(checkout, "make install"+vars+" PREFIX=/100%"))
}
