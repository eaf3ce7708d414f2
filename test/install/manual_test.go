//go:build hosts

package install

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// relativeLink matches the file that a Markdown link or an HTML image names, unless that is a URL.
var relativeLink = regexp.MustCompile(`(?:\]\(|src=")([^:#)"\s]+)[#)"]`)

// hasManual checks that the unit points to the installed manual, and that its links lead to installed files.
func (m *machine) hasManual(t *testing.T, prefix string) {
	t.Helper()
	dir := prefix + "/share/doc/berth"
	contains(t, m.Sh("systemctl show -p Documentation berth"), "file:"+strings.ReplaceAll(dir, " ", "%20")+"/README.md")
	m.Sh("cd '" + dir + `'
		test -x compose/redeploy.sh
		ls README.md docs/install.md docs/reference/README.md packaging/prometheus/berth.rules.yml compose/haproxy/haproxy.cfg
		rm -rf /shared/manual
		cp -R . /shared/manual`)
	manual := os.DirFS(m.shared + "/manual")
	testutil.NoError(t, fs.WalkDir(manual, ".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(page) != ".md" {
			return err
		}
		text, err := fs.ReadFile(manual, page)
		for _, link := range relativeLink.FindAllStringSubmatch(string(text), -1) {
			target := path.Join(path.Dir(page), link[1])
			source := path.Ext(target) == ".go" || strings.HasPrefix(target, "test/")
			if _, err := fs.Stat(manual, target); err != nil && !source {
				t.Errorf("%s/%s links to %s, which is not installed", dir, page, link[1])
			}
		}
		return err
	}))
}

// listsManualWithoutGit checks that a source archive gives the same manual, without the files that its user has added.
func listsManualWithoutGit(t *testing.T, checkout string) {
	t.Helper()
	const list = "scripts/packaging/manual.sh"
	want := sh(t, checkout, list)
	testutil.Equal(t, sh(t, t.TempDir(), "git -C '"+checkout+`' archive HEAD | tar -x
		touch packaging/ansible/inventory.yml compose/nginx/key.pem notes.md 'docs/a copy.md'
		`+list), want)
	examples := sh(t, checkout, "git ls-files docs compose packaging/{ansible,grafana,prometheus} ':!*.go'")
	contains(t, want, strings.Fields(examples)...)
}
