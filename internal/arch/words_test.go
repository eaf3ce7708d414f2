package arch

import (
	"go/ast"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	quoted   = regexp.MustCompile("`([^`\\s]+)`")
	word     = regexp.MustCompile(`[A-Za-z_]\w*`)
	onlyName = regexp.MustCompile(`^[A-Za-z_]\w*(\.[A-Za-z_]\w*)*(\(\))?$`)
	pathLike = regexp.MustCompile(`^[\w.-]+(/[\w.*-]+)+/?$`)
	funcLink = regexp.MustCompile("\\[`([\\w.]+)`\\]\\(\\.\\./([\\w./-]+\\.go)\\)")
)

// forUsers are pages about keys, labels and metrics, whose names are often put together when the program runs.
var forUsers = regexp.MustCompile(`^(README\.md|compose/.*|docs/(calling|cluster|domain|names|operations|proxies|quickstart|recovery|redeploy|security|troubleshooting)\.md|` +
	`docs/reference/(acls|addresses|api-access|backups|by-hand|datacenters|dns|drains|dropin|failures|host-dns|http-api|init|labels|` +
	`limits|membership|migration-.*|monitoring|platforms|problems|proxies|repairs|resolvers|restarts|trust|web-ui)\.md)$`)

// madeByTargets are the directories whose contents depend on the make targets that have run.
var madeByTargets = map[string]bool{"bin": true, "build": true, "dist": true}

// eachFile calls f for every text file of the tree that is not generated or kept for tests.
func eachFile(t *testing.T, f func(name, text string)) {
	t.Helper()
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(root, p)
		if d.IsDir() {
			if d.Name() == ".git" || d.Name() == "testdata" || madeByTargets[name] {
				return filepath.SkipDir
			}
			return nil
		}
		if !d.Type().IsRegular() || name == "CHANGELOG.md" || name == "go.sum" {
			return nil
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		f(name, string(text))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// split gives the comments of a Go file, and everything else.
func split(name, text string) (comments, code string) {
	var s scanner.Scanner
	fset := token.NewFileSet()
	s.Init(fset.AddFile(name, fset.Base(), len(text)), []byte(text), nil, scanner.ScanComments)
	var c, k strings.Builder
	for {
		_, tok, lit := s.Scan()
		switch tok {
		case token.EOF:
			return c.String(), k.String()
		case token.COMMENT:
			c.WriteString(lit + "\n")
		default:
			k.WriteString(lit + " ")
		}
	}
}

// TestBackquotes_NameWhatExists: what stands in backquotes in a page or a comment is a file of the tree or a name that its code
// knows, so that no text speaks of what has gone.
func TestBackquotes_NameWhatExists(t *testing.T) {
	known, texts := map[string]bool{}, map[string]string{}
	eachFile(t, func(name, text string) {
		code := text
		switch {
		case name == "docs/reference/config.md": // made from the code
		case filepath.Ext(name) == ".md":
			texts[name], code = text, ""
		case filepath.Ext(name) == ".go":
			texts[name], code = split(name, text)
		}
		for _, w := range word.FindAllString(code, -1) {
			known[w] = true
		}
	})
	for name, text := range texts {
		for _, m := range quoted.FindAllStringSubmatch(text, -1) {
			gone := onlyName.MatchString(m[1]) && !forUsers.MatchString(name) && !knows(known, m[1])
			if (gone || pathLike.MatchString(m[1])) && !isFile(filepath.Dir(name), m[1]) {
				t.Errorf("%s: `%s` names nothing that exists", name, m[1])
			}
		}
	}
}

// knows tells whether all parts of a name such as Log.Propose are known.
func knows(known map[string]bool, name string) bool {
	for _, w := range word.FindAllString(name, -1) {
		if !known[w] {
			return false
		}
	}
	return true
}

// isFile tells whether path is a file seen from the root or from dir, or is not about this tree at all.
func isFile(dir, path string) bool {
	for _, base := range []string{".", dir} {
		if found, _ := filepath.Glob(filepath.Join(root, base, path)); len(found) > 0 {
			return true
		}
	}
	top, _, deep := strings.Cut(path, "/")
	_, err := os.Stat(filepath.Join(root, top))
	return deep && (err != nil || madeByTargets[top])
}

// TestArchitecture_HopsAreShortFunctions: each step of docs/architecture.md is a link to a function that a reader takes in at once.
func TestArchitecture_HopsAreShortFunctions(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	lines := map[string]int{} // by file and name
	for _, s := range sources(t) {
		for _, d := range s.ast.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				lines[s.file+" "+f.Name.Name] = s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line
			}
		}
	}
	for _, m := range funcLink.FindAllStringSubmatch(string(page), -1) {
		_, name, ok := strings.Cut(m[1], ".")
		if !ok {
			name = m[1]
		}
		n, found := lines[m[2]+" "+name]
		switch {
		case !found:
			t.Errorf("%s has no function %s", m[2], m[1])
		case n > 60:
			t.Errorf("%s: %s has %d lines, 60 is the limit for a step of the architecture", m[2], m[1], n)
		}
	}
}
