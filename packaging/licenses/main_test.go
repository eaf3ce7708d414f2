package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func tree(t *testing.T, files ...string) string {
	t.Helper()
	root := t.TempDir()
	for _, name := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("text of "+name+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func linking(module, pkg string) *strings.Reader {
	const format = `{"Dir": %q, "Module": {"Path": "example.com/m", "Version": "v1.0.0", "Dir": %q}}`
	return strings.NewReader(fmt.Sprintf(format, filepath.Join(module, pkg), module))
}

func TestCollect_TakesTheTextsOfWhatIsLinked(t *testing.T) {
	module := tree(t, "COPYING", "NOTICE.txt", "license.go", "a/LICENSE.md", "a/b/b.go", "unused/LICENSE")
	for _, goroot := range []string{tree(t, "LICENSE"), tree(t, "src/vendor/golang.org/x/net/LICENSE")} {
		text, err := collect(linking(module, "a/b"), goroot)
		if err != nil {
			t.Fatal(err)
		}
		for part, want := range map[string]bool{
			"Go: LICENSE": true, "example.com/m v1.0.0: COPYING": true, "text of NOTICE.txt": true,
			"text of a/LICENSE.md": true, "license.go": false, "unused": false, module: false,
		} {
			if strings.Contains(string(text), part) != want {
				t.Errorf("want %q: %v, in:\n%s", part, want, text)
			}
		}
	}
}

func TestCollect_FailsWithoutALicense(t *testing.T) {
	_, err := collect(linking(tree(t, "NOTICE", "a/LICENSE"), "a"), tree(t, "LICENSE"))
	if err == nil || !strings.Contains(err.Error(), "example.com/m v1.0.0 has no license") {
		t.Errorf("got %v", err)
	}
}

func TestCollect_CreditsThePublicSuffixList(t *testing.T) {
	const format = `{"ImportPath": %q, "Dir": %q, "Module": {"Path": "golang.org/x/net", "Dir": %[2]q}}`
	root := tree(t, "LICENSE")
	for pkg, want := range map[string]bool{"golang.org/x/net/publicsuffix": true, "golang.org/x/net/idna": false} {
		text, err := collect(strings.NewReader(fmt.Sprintf(format, pkg, root)), root)
		if err != nil || strings.Contains(string(text), "https://mozilla.org/MPL/2.0/") != want {
			t.Errorf("%s: %v\n%s", pkg, err, text)
		}
	}
}
