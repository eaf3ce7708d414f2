package arch

import (
	"go/ast"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// owner returns the directory whose own internal a package may import. For a shared package that is its group.
func owner(dir string) string {
	parts := strings.Split(dir, "/")
	if parts[0] == "cmd" || parts[0] == "internal" {
		return path.Join(parts[:2]...)
	}
	return parts[0]
}

func isTestCode(dir string) bool {
	return within(dir, "test") || within(dir, "internal/testkit") || strings.HasSuffix(dir, "test")
}

func TestTree_SharedPackagesHaveSeveralUsers(t *testing.T) {
	users := map[string]map[string]bool{}
	for _, s := range sources(t) {
		for _, p := range imports(s) {
			if !within(p, "berth/internal") || isTestCode(s.dir) {
				continue
			}
			if users[p] == nil {
				users[p] = map[string]bool{}
			}
			users[p][owner(s.dir)] = true
		}
	}
	for p, set := range users {
		if all := slices.Collect(maps.Keys(set)); len(all) == 1 && !within(all[0], "internal") {
			t.Errorf("only %s uses %s: move it to %[1]s/internal", all[0], p)
		}
	}
}

func TestTree_SharedPackagesImportNoComponent(t *testing.T) {
	for _, s := range sources(t) {
		for _, p := range imports(s) {
			switch {
			case isTestCode(s.dir):
			case within(p, "berth/internal/testkit"):
				t.Errorf("%s imports %s, which is for tests", s.file, p)
			case within(s.dir, "internal") && strings.HasPrefix(p, "berth/") && !within(p, "berth/internal"):
				t.Errorf("%s imports %s: declare an interface, or move the package to its user", s.file, p)
			}
		}
	}
}

func TestTree_PackageNamesAreUnique(t *testing.T) {
	dirs := map[string]string{}
	for _, s := range sources(t) {
		name := s.ast.Name.Name
		if name == "main" || within(s.dir, "test") { // nothing imports these
			continue
		}
		if other, taken := dirs[name]; taken && other != s.dir {
			t.Errorf("%s has the name of %s: name one of them after its own job", s.dir, other)
		}
		dirs[name] = s.dir
	}
}

func TestTree_IsAsDrawn(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	var drawn []string
	for _, m := range regexp.MustCompile(`(?m)^  (\w+)/ `).FindAllStringSubmatch(string(page), -1) {
		drawn = append(drawn, "internal/"+m[1])
	}
	slices.Sort(drawn)
	found := map[string]bool{"internal/arch": true}
	for _, s := range sources(t) {
		if within(s.dir, "internal") {
			found[owner(s.dir)] = true
		}
	}
	if have := slices.Sorted(maps.Keys(found)); !slices.Equal(have, drawn) {
		t.Errorf("put a new package into the group of its role, or draw it in docs/architecture.md:\n"+
			"tree  %v\ndrawn %v", have, drawn)
	}
}

// A type that embeds the server can reach all of it, so nobody can tell what it depends on.
func TestSeams_NoNewTypeEmbedsTheServer(t *testing.T) {
	existing := []string{"localPeer", "operations"}
	embedsServer := func(f *ast.Field) bool { return f.Names == nil && types.ExprString(f.Type) == "*server" }
	for _, s := range sources(t) {
		for n := range ast.Preorder(s.ast) {
			spec, ok := n.(*ast.TypeSpec)
			if !ok || s.dir != "store" || slices.Contains(existing, spec.Name.Name) {
				continue
			}
			if st, ok := spec.Type.(*ast.StructType); ok && slices.ContainsFunc(st.Fields.List, embedsServer) {
				t.Errorf("%s: %s embeds *server: pass it what it needs", s.file, spec.Name)
			}
		}
	}
}

// An assertion that stops matching drops a feature, and still compiles.
func TestSeams_APIAssertsNoTypeOfStoreOrAgent(t *testing.T) {
	dependency := regexp.MustCompile(`(?i)\b(store|agent)$`)
	for _, s := range sources(t) {
		if !within(s.dir, "httpapi") || s.file == "httpapi/deprecated.go" {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			if a, ok := n.(*ast.TypeAssertExpr); ok && dependency.MatchString(types.ExprString(a.X)) {
				t.Errorf("%s: add a field to Config instead", s.fset.Position(a.Pos()))
			}
		}
	}
}

// A method of role or operator makes the compiler ask for both sides.
func TestSeams_StoreAssertsNoRole(t *testing.T) {
	role := regexp.MustCompile(`\b(role|operator)$`)
	for _, s := range sources(t) {
		for n := range ast.Preorder(s.ast) {
			if a, ok := n.(*ast.TypeAssertExpr); ok && s.dir == "store" && role.MatchString(types.ExprString(a.X)) {
				t.Errorf("%s: add a method to the interface instead", s.fset.Position(a.Pos()))
			}
		}
	}
}
