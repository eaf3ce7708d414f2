package scripts

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// These are the directories of the archives, which the proxy serves under the same URLs.
const (
	debian = "deb.debian.org/debian"
	ubuntu = "ubuntu.example/ubuntu"
)

// machine is a directory with a copy of the scripts, apt's own files, and the archives.
type machine struct {
	t   *testing.T
	dir string
}

// onUbuntu runs body without a network, on a machine whose only source offers Debian's keyring.
func onUbuntu(t *testing.T, body func(t *testing.T, m machine)) {
	t.Parallel()
	for _, program := range []string{"apt-get", "gpg", "gpg-agent"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	testutil.Offline(t, func(t *testing.T) {
		m := machine{t, t.TempDir()}
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("If-Modified-Since") // An archive may change twice within a second.
			http.ServeFile(w, r, filepath.Join(m.dir, r.Host, r.URL.Path))
		}))
		defer proxy.Close()
		testutil.NoError(t, os.CopyFS(m.dir+"/scripts", os.DirFS("../../scripts")))
		m.write("apt.conf", fmt.Sprintf(`Dir %q; Dir::State::status "/dev/null"; APT::Sandbox::User "root";
			Acquire::http::Proxy %q;`, m.dir, proxy.URL))
		m.write("etc/apt/sources.list", fmt.Sprintf("deb [signed-by=%s/ubuntu.gpg] http://%s noble main", m.dir, ubuntu))
		defer m.sh("gpgconf --kill gpg-agent")
		m.sh(`mkdir -p etc/apt/{apt.conf,preferences,sources.list}.d var/{lib/apt/lists,cache/apt/archives}/partial
			for key in ubuntu debian unknown; do
				gpg --batch --passphrase '' --quick-generate-key $key ed25519
				gpg --export $key >$key.gpg
			done
			install -D debian.gpg packages/debian-archive-keyring/usr/share/keyrings/debian-archive-keyring.gpg`)
		m.publish(ubuntu, "noble", "-u ubuntu", "debian-archive-keyring_1")
		body(t, m)
	})
}

// publish replaces a suite. The signers are options of gpg. A package is NAME_VERSION, and holds the
// files of packages/NAME, and a file NAME with its suite and version.
func (m machine) publish(archive, suite, signers string, packages ...string) {
	m.t.Helper()
	dir := archive + "/dists/" + suite
	m.sh(fmt.Sprintf("rm -rf %s; mkdir -p %[1]s", dir))
	index := ""
	for _, p := range packages {
		name, version, _ := strings.Cut(p, "_")
		control := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\n", name, version)
		m.write("packages/"+name+"/DEBIAN/control", control)
		m.write("packages/"+name+"/"+name, suite+" "+version)
		m.sh(fmt.Sprintf("dpkg-deb --nocheck -Znone -b packages/%s %s/%s.deb", name, dir, p))
		deb, err := os.ReadFile(filepath.Join(m.dir, dir, p+".deb"))
		testutil.NoError(m.t, err)
		index += fmt.Sprintf("%sFilename: dists/%s/%s.deb\nSize: %d\nSHA256: %x\n\n", control, suite, p, len(deb), sha256.Sum256(deb))
	}
	label := "Debian"
	if archive == ubuntu {
		label = "Ubuntu"
	}
	path := "main/binary-" + m.sh("dpkg --print-architecture") + "/Packages"
	m.write(dir+"/"+path, index)
	m.write(dir+"/Release", fmt.Sprintf("Label: %s\nSuite: %s\nDate: Wed, 01 Jan 2025 00:00:00 UTC\nSHA256:\n %x %d %s\n",
		label, suite, sha256.Sum256([]byte(index)), len(index), path))
	m.sh("cd " + dir + "; gpg " + signers + " --clearsign -o InRelease Release")
}

func (m machine) write(name, text string) {
	m.t.Helper()
	path := filepath.Join(m.dir, name)
	testutil.NoError(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	testutil.NoError(m.t, os.WriteFile(path, []byte(text), 0o755))
}

// try runs a script from which the real machine's keyrings are hidden. Programs in bin come first on its PATH.
func (m machine) try(script string) (string, error) {
	cmd := exec.Command("unshare", "-m", "bash", "-ec", "mount -t tmpfs tmpfs /usr/share/keyrings; "+script)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = m.dir, &stderr
	cmd.Env = []string{
		"PATH=" + m.dir + "/bin:" + os.Getenv("PATH"), "HOME=" + m.dir, "GNUPGHOME=" + m.dir, "APT_CONFIG=" + m.dir + "/apt.conf",
	}
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", script, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func (m machine) sh(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	testutil.NoError(m.t, err)
	return out
}
