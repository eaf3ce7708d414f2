// Package arch holds no code: its tests keep the shape of the tree that docs/architecture.md
// describes.
package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const root = "../.."

// components may import the root package, internal and their own sub-packages only.
var components = []string{"registrator", "agent", "store", "dnsproxy", "httpapi"}

// confined names the only places (folder, or folder/file.go) where a module may be imported.
var confined = map[string][]string{
	"github.com/docker/docker":            {"registrator/internal/engine", "agent/check/docker.go", "internal/dockerapi/errors.go", "cmd/berth/internal/explaincmd/waitengine.go"},
	"github.com/hashicorp/raft":           {"store/consensus", "store/fsm", "store/internal/featuretest", "store/leader/autopilot.go"},
	"github.com/hashicorp/raft-wal":       {"store/consensus"},
	"github.com/hashicorp/raft-autopilot": {"store/consensus/servers.go", "store/leader/autopilot.go"},
	"github.com/hashicorp/go-memdb":       {"store", "store/state", "store/fsm"},
	"github.com/hashicorp/serf":           {"store/gossip"},
	"github.com/hashicorp/memberlist":     {"store/gossip"},
	"github.com/hashicorp/go-msgpack/v2":  {"store", "store/command", "store/fsm", "store/state", "internal/dropin/consulsnap"},
	"github.com/hashicorp/go-bexpr":       {"httpapi/internal/filter"},
	"github.com/hashicorp/hcl":            {"internal/acl", "internal/config"},
	"github.com/posener/complete":         {"cmd/berth/dispatch.go"},
	"github.com/miekg/dns":                {"dnsproxy", "cmd/berth/internal/explaincmd/resolve.go"},
	"gopkg.in/yaml.v3":                    {"internal/config", "registrator/internal/proxylabels"},
	"github.com/hashicorp/go-sockaddr":    {"daemon"},
	"google.golang.org/grpc":              {"agent/check"},
	"github.com/prometheus/client_golang": {"daemon", "httpapi", "daemon/internal/metrics"},
}

// pure packages compute what they return from their arguments: no clock, no chance, no files, no network.
var pure = []string{"internal/acl", "internal/limits", "internal/netaddr", "internal/text/plain", "internal/serviceurl", "internal/text/servicename", "internal/text/spelling",
	"internal/choice", "internal/domains", "internal/proxied", "internal/setting", "internal/wanaddr",
	"internal/dropin/traefik", "registrator/labels", "registrator/internal/secrets", "registrator/internal/proxylabels",
	"registrator/internal/constraint", "registrator/internal/tagtemplate", "internal/text/jsonerr"}

// impure is what they may not use: packages, and names of packages that are harmless otherwise.
var impure = []string{"context", "log/slog", "math/rand", "math/rand/v2", "net/http", "os", "os/exec", "syscall",
	"time.Now", "time.Since", "time.Until", "time.Sleep", "net.Dial", "net.Listen", "net.InterfaceByName", "net.Interfaces"}

type source struct {
	dir, file string // folder and path, relative to the root
	ast       *ast.File
	fset      *token.FileSet
}

func sources(t *testing.T) []source {
	t.Helper()
	all, err := parseSources()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parseSources = sync.OnceValues(func() ([]source, error) {
	var all []source
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, p)
		if d.IsDir() {
			if strings.HasPrefix(d.Name(), ".") && rel != "." || d.Name() == "testdata" || rel == "test/compat" {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go") {
			return nil
		}
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, p, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		all = append(all, source{filepath.Dir(rel), rel, f, fset})
		return nil
	})
	return all, err
})

func imports(s source) []string {
	var paths []string
	for _, i := range s.ast.Imports {
		p, _ := strconv.Unquote(i.Path.Value)
		paths = append(paths, p)
	}
	return paths
}

func within(path, prefix string) bool { return path == prefix || strings.HasPrefix(path, prefix+"/") }

func TestImports_SiblingsDoNotMeet(t *testing.T) {
	for _, s := range sources(t) {
		own := strings.Split(s.dir, "/")[0]
		if !slices.Contains(components, own) {
			continue
		}
		for _, p := range imports(s) {
			if !within(p, "berth") || p == "berth" || within(p, "berth/internal") || within(p, "berth/"+own) {
				continue
			}
			t.Errorf("%s imports %s: components meet only in cmd/berth, declare an interface instead", s.file, p)
		}
	}
}

// inStore says which other parts of the store these may import.
var inStore = map[string][]string{
	"store/consensus": {"berth/store/command"},
	"store/leader":    {"berth/store/command", "berth/store/consensus", "berth/store/member", "berth/store/state"},
}

func TestImports_PartsOfTheStore(t *testing.T) {
	for _, s := range sources(t) {
		allowed, ok := inStore[s.dir]
		for _, p := range imports(s) {
			if ok && within(p, "berth/store") && !slices.Contains(allowed, p) {
				t.Errorf("%s imports %s: declare what is needed as an interface or a function", s.file, p)
			}
		}
		if s.dir != "store/consensus" {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok {
				if pkg, ok := sel.X.(*ast.Ident); ok && pkg.Name == "berth" && !strings.HasPrefix(sel.Sel.Name, "Err") {
					t.Errorf("%s uses berth.%s: raft knows nothing of what is in its log", s.file, sel.Sel.Name)
				}
			}
			return true
		})
	}
}

func TestImports_RootIsPlain(t *testing.T) {
	for _, s := range sources(t) {
		if s.dir != "." {
			continue
		}
		for _, p := range imports(s) {
			if strings.Contains(strings.Split(p, "/")[0], ".") || within(p, "berth") {
				t.Errorf("%s imports %s: the root package uses the standard library only", s.file, p)
			}
		}
	}
}

func TestImports_ModulesAreConfined(t *testing.T) {
	for _, s := range sources(t) {
		if within(s.dir, "test") {
			continue
		}
		for _, p := range imports(s) {
			for module, places := range confined {
				if within(p, module) && !slices.ContainsFunc(places, func(place string) bool {
					return s.file == place || within(s.dir, place)
				}) {
					t.Errorf("%s imports %s, which belongs into %s", s.file, p, strings.Join(places, ", "))
				}
			}
		}
	}
}

func TestPurePackages(t *testing.T) {
	for _, s := range sources(t) {
		if !slices.Contains(pure, s.dir) {
			continue
		}
		for _, p := range imports(s) {
			if own, found := strings.CutPrefix(p, "berth/"); slices.Contains(impure, p) || found && !slices.Contains(pure, own) {
				t.Errorf("%s imports %s: %s is pure, let its caller pass what it needs", s.file, p, s.dir)
			}
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok {
				if pkg, ok := sel.X.(*ast.Ident); ok && slices.Contains(impure, pkg.Name+"."+sel.Sel.Name) {
					t.Errorf("%s: %s.%s: %s is pure, let its caller pass what it needs", s.fset.Position(n.Pos()), pkg.Name, sel.Sel.Name, s.dir)
				}
			}
			return true
		})
	}
}

func TestSizes(t *testing.T) {
	for _, s := range sources(t) {
		if n := s.fset.File(s.ast.Pos()).LineCount(); n > 700 {
			t.Errorf("%s has %d lines, 700 is the limit: split it by topic", s.file, n)
		}
		for _, d := range s.ast.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Body == nil {
				continue
			}
			n := s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line
			if n > 100 {
				t.Errorf("%s: %s has %d lines, 100 is the limit", s.file, f.Name.Name, n)
			}
		}
	}
}

// The daemon may: after a second signal, and when its log is damaged, going on would do harm.
func TestExitOnlyInMain(t *testing.T) {
	for _, s := range sources(t) {
		if s.ast.Name.Name == "main" || s.dir == "daemon" || within(s.dir, "test") {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			pkg, ok := sel.X.(*ast.Ident)
			if ok && (pkg.Name == "os" && sel.Sel.Name == "Exit" || pkg.Name == "log" && strings.HasPrefix(sel.Sel.Name, "Fatal")) {
				t.Errorf("%s: %s.%s: return an error, only a main package ends the process", s.fset.Position(n.Pos()), pkg.Name, sel.Sel.Name)
			}
			return true
		})
	}
}

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources(t) {
		documented[s.dir] = documented[s.dir] || s.ast.Doc != nil
	}
	for dir, ok := range documented {
		if !ok {
			t.Errorf("package in %s has no package comment", dir)
		}
	}
}

// Commands show the decision of DNS. One file infers it for agents that give none.
func TestImports_CommandsInferNoDecision(t *testing.T) {
	for _, s := range sources(t) {
		if within(s.dir, "cmd") && s.file != "cmd/berth/internal/inventory/decision.go" && slices.Contains(imports(s), "berth/internal/proxied") {
			t.Errorf("%s imports proxied: use inventory.Resolve, or a choice.Assessment", s.file)
		}
	}
}

func TestImports_ResponsesKnowNoSource(t *testing.T) {
	for _, s := range sources(t) {
		for _, p := range imports(s) {
			if s.dir == "dnsproxy/internal/response" && slices.Contains([]string{"berth/dnsproxy/forward", "berth/internal/choice", "berth/internal/proxied"}, p) {
				t.Errorf("%s imports %s: that is for dnsproxy/internal/resolve", s.file, p)
			}
		}
	}
}
