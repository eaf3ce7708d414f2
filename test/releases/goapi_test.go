//go:build releases

package releases

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/dnsproxy"
	"berth/httpapi"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// apidiff does not look at which type implements which interface of another package.
var (
	_ = []any{httpapi.Catalog(anyStore), httpapi.Raft(anyStore), httpapi.Autopilot(anyStore),
		httpapi.AgentServices(anyAgent), httpapi.AgentChecks(anyAgent)}

	anyStore httpapi.Store
	anyAgent httpapi.Agent
)

// movedTypes are aliases of types in another package. apidiff calls them changed and looks no
// further, so addMovedFields compares them.
var movedTypes = map[string]any{
	"CacheConfig":   dnsproxy.CacheConfig(dnsproxy.Config{}.Cache),
	"ForwardConfig": dnsproxy.ForwardConfig(dnsproxy.Config{}.Forward),
	"DomainConfig":  dnsproxy.DomainConfig{},
	"PortRange":     dnsproxy.PortRange{},
	"UpstreamStats": dnsproxy.UpstreamStats{},
}

// addMovedFields adds the fields of movedTypes that are not as in the release.
func (f facts) addMovedFields(t *testing.T, r release) {
	files, _ := filepath.Glob(r.source + "/dnsproxy/*.go")
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		testutil.NoError(t, err)
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || movedTypes[spec.Name.Name] == nil || spec.Assign.IsValid() {
				continue
			}
			for _, field := range spec.Type.(*ast.StructType).Fields.List {
				for _, id := range field.Names {
					now, _ := reflect.TypeOf(movedTypes[spec.Name.Name]).FieldByName(id.Name)
					typ := strings.ReplaceAll(fmt.Sprint(now.Type), "forward.", "")
					if typ != types.ExprString(field.Type) {
						f.add("dnsproxy.%s.%s", spec.Name, id)
					}
				}
			}
		}
	}
}

// listedBreaks returns the names that DESIGN.md gives up.
func listedBreaks(t *testing.T) facts {
	f, page := facts{}, readFile(t, root, "test/releases/DESIGN.md")
	_, section, _ := strings.Cut(page, "## Go API")
	for _, row := range matches("^\\| ([\\w/]+\\.\\w+) \\| ([^|]*)\\|", section) {
		for _, member := range matches(`\w+`, row[2]) {
			f.add("%s.%s", row[1], member[0])
		}
	}
	return f
}

func TestGoAPI(t *testing.T) {
	apidiff := filepath.Join(t.TempDir(), "apidiff")
	output(t, goCommand("tools", "build", "-o", apidiff, "golang.org/x/exp/cmd/apidiff"))
	export := func(t *testing.T, source string) string {
		file := filepath.Join(t.TempDir(), "api")
		cmd := exec.Command(apidiff, "-m", "-w", file, "berth")
		cmd.Dir, cmd.Env = source, goCommand(source).Env
		output(t, cmd)
		return file
	}
	now, exported := export(t, root), exportFiles(t, root)
	moved := regexp.MustCompile(`^changed from \w+ to berth/dnsproxy/forward\.\w+$`)
	asOnPage := strings.NewReplacer("./", "", "(*", "", ")", "",
		"aclStore", "Store", "catalogStore", "Store")
	eachRelease(t, func(t *testing.T, r release) {
		report := output(t, exec.Command(apidiff, "-m", "-incompatible", export(t, r.source), now))
		wantReachableKept(t, r, exported)
		broken, listed := facts{}, facts{}
		first := r.commit == testrelease.First
		for _, m := range matches(`^- (.*?): (.*)`, report) {
			if testrelease.Before(r.commit, testrelease.Fourth) &&
				slices.Contains(withMovedInternals, asOnPage.Replace(m[1])) {
				continue
			}
			if r.commit == testrelease.Fifth && asOnPage.Replace(m[1]) == withRenamedInternal {
				continue
			}
			if !first || !moved.MatchString(m[2]) {
				broken[asOnPage.Replace(m[1])] = true
			}
		}
		if first {
			broken.addMovedFields(t, r)
			listed = listedBreaks(t)
		}
		if err := broken.keptIn(listed); err != nil {
			t.Errorf("keep these working, in the package's deprecated.go: %v", err)
		}
		if err := listed.keptIn(broken); err != nil {
			t.Errorf("these work again, remove them from DESIGN.md: %v", err)
		}
	})
}
