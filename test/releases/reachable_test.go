//go:build releases

package releases

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// publicAPI has the packages that other modules can import, by their paths.
type publicAPI map[string]*types.Package

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

// exportFiles returns the files with the compiler's export data, by the paths of a tree's public packages.
func exportFiles(t *testing.T, source string) map[string]string {
	const libraries = `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}} {{.Export}}{{end}}`
	paths := slices.DeleteFunc(strings.Fields(output(t, goCommand(source, "list", "-find", "./..."))), isInternal)
	list := output(t, goCommand(source, append([]string{"list", "-export", "-f", libraries}, paths...)...))
	files := map[string]string{}
	for _, m := range matches(`^(\S+) (.+)`, list) {
		files[m[1]] = m[2]
	}
	atLeast(t, "public packages", len(files), 10)
	return files
}

// loadAPI reads export data, which includes the internal types that a package mentions.
func loadAPI(t *testing.T, files map[string]string) publicAPI {
	open := func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
	api, imports := publicAPI{}, importer.ForCompiler(token.NewFileSet(), "gc", open)
	for path := range files {
		pkg, err := imports.Import(path)
		testutil.NoError(t, err)
		api[path] = pkg
	}
	return api
}

// flow says in which directions the values of a type pass between a program and berth.
type flow struct{ toBerth, toProgram bool }

var bothWays = flow{toBerth: true, toProgram: true}

func (f flow) reversed() flow { return flow{toBerth: f.toProgram, toProgram: f.toBerth} }

// place is where a comparison has arrived.
type place struct {
	flow
	name     string // of the declaration or member, as the release has it
	internal bool   // whether the name belongs to an internal type; apidiff reports the others
}

func (p place) member(name string, f flow) place { return place{f, p.name + "." + name, p.internal} }

// comparison follows the exported names of a release and of this build in step. It pairs internal types by where they
// occur, since no program can name them, so they may be renamed or moved.
type comparison struct {
	was, now  publicAPI
	visited   map[string]bool
	successor map[string]types.Type // of each internal type of the release
	origin    string                // the exported name at which the comparison has begun
	broken    map[string]string     // an origin for each change
}

// reachableBreaks returns the incompatible changes of those internal types that a program can reach, each with an
// exported name that leads there.
func reachableBreaks(was, now publicAPI) (broken map[string]string, reached int) {
	c := comparison{was: was, now: now, visited: map[string]bool{}, successor: map[string]types.Type{}, broken: map[string]string{}}
	for _, path := range slices.Sorted(maps.Keys(was)) {
		for _, name := range was[path].Scope().Names() {
			old := was[path].Scope().Lookup(name)
			if next := now.find(old); old.Exported() && next != nil {
				c.origin = path + "." + name
				c.objects(old, next, place{flow: bothWays, name: c.origin})
			}
		}
	}
	return c.broken, len(c.successor)
}

// find returns the declaration with the same package and name as one of another tree, or nil.
func (api publicAPI) find(other types.Object) types.Object {
	if pkg := api[other.Pkg().Path()]; pkg != nil {
		return pkg.Scope().Lookup(other.Name())
	}
	return nil
}

func (c *comparison) report(at place, change string) {
	if at.internal {
		c.broken[at.name+" "+change] = c.origin
	}
}

func (c *comparison) objects(was, now types.Object, at place) {
	if was, isFunc := was.(*types.Func); isFunc {
		at.flow = flow{toProgram: true}
		now = asCalled(was.Signature(), now)
	}
	if !c.fits(was.Type(), now.Type(), at) {
		c.report(at, "has another type")
	}
}

// asCalled returns a function that has become variadic with as many parameters as it had. That applies only if its former
// signature has an internal type, since a program can then repeat it neither in an interface nor in a variable's type.
func asCalled(was *types.Signature, function types.Object) types.Object {
	now, ok := function.Type().(*types.Signature)
	if !ok || !now.Variadic() || was.Variadic() || !isInternal(was.String()) {
		return function
	}
	params := slices.Collect(now.Params().Variables())
	last := len(params) - 1
	element := types.NewParam(token.NoPos, nil, "", params[last].Type().(*types.Slice).Elem())
	params = append(params[:last], slices.Repeat([]*types.Var{element}, max(was.Params().Len()-last, 0))...)
	called := types.NewSignatureType(nil, nil, nil, types.NewTuple(params...), now.Results(), false)
	return types.NewFunc(token.NoPos, nil, function.Name(), called)
}

// fits reports whether two types have the same shape. Changes inside a named type are reported under its own name.
func (c *comparison) fits(was, now types.Type, at place) bool {
	was, now = types.Unalias(was), types.Unalias(now)
	switch was := was.(type) {
	case *types.Named:
		return c.namedFits(was, now, at.flow)
	case *types.Pointer:
		now, ok := now.(*types.Pointer)
		return ok && c.fits(was.Elem(), now.Elem(), at)
	case *types.Slice:
		now, ok := now.(*types.Slice)
		return ok && c.fits(was.Elem(), now.Elem(), at)
	case *types.Array:
		now, ok := now.(*types.Array)
		return ok && was.Len() == now.Len() && c.fits(was.Elem(), now.Elem(), at)
	case *types.Map:
		now, ok := now.(*types.Map)
		return ok && c.fits(was.Key(), now.Key(), at) && c.fits(was.Elem(), now.Elem(), at)
	case *types.Chan:
		now, ok := now.(*types.Chan)
		at.flow = bothWays
		return ok && was.Dir() == now.Dir() && c.fits(was.Elem(), now.Elem(), at)
	case *types.Signature:
		now, ok := now.(*types.Signature)
		return ok && was.Variadic() == now.Variadic() && c.tupleFits(was.Results(), now.Results(), at) &&
			c.tupleFits(was.Params(), now.Params(), place{at.reversed(), at.name, at.internal})
	case *types.Struct:
		_, ok := now.(*types.Struct)
		c.fields(was, now, at)
		return ok
	case *types.Interface:
		now, ok := now.(*types.Interface)
		if ok {
			c.interfaces(was, now, at)
		}
		return ok
	case *types.TypeParam:
		now, ok := now.(*types.TypeParam)
		return ok && was.Index() == now.Index()
	}
	return types.Identical(was, now)
}

func (c *comparison) tupleFits(was, now *types.Tuple, at place) bool {
	fits := was.Len() == now.Len()
	for i := 0; fits && i < was.Len(); i++ {
		fits = c.fits(was.At(i).Type(), now.At(i).Type(), at)
	}
	return fits
}

func (c *comparison) namedFits(was *types.Named, now types.Type, f flow) bool {
	old, name := was.Obj(), was.String()
	if old.Pkg() != nil && strings.HasPrefix(name, "berth/") && isInternal(old.Pkg().Path()) {
		at := place{f, name, true}
		if other, ok := c.successor[name]; ok && !types.Identical(other, now) {
			c.report(at, "has become two types")
		}
		c.successor[name] = now
		c.contents(was, now, at)
		return true
	}
	next, ok := now.(*types.Named)
	if !ok || was.TypeArgs().Len() != next.TypeArgs().Len() {
		return false
	}
	at := place{flow: bothWays, name: name}
	for i := range was.TypeArgs().Len() {
		ok = ok && c.fits(was.TypeArgs().At(i), next.TypeArgs().At(i), at)
	}
	if old.Pkg() == nil || c.was[old.Pkg().Path()] == nil { // It is predeclared, or from another module.
		return ok && was.Origin().String() == next.Origin().String()
	}
	c.contents(was, now, at)
	if !old.Exported() {
		return ok
	}
	same := c.now.find(old) // It may have become an alias.
	return ok && same != nil && (same == next.Obj() || types.Identical(same.Type(), now))
}

func (c *comparison) contents(was *types.Named, now types.Type, at place) {
	key := fmt.Sprint(was, now, at.flow)
	if c.visited[key] {
		return
	}
	c.visited[key] = true
	if !c.fits(was.Underlying(), now.Underlying(), at) {
		c.report(at, "has another underlying type")
	}
	if types.Comparable(was) && !types.Comparable(now) {
		c.report(at, "is no longer comparable")
	}
	if !types.IsInterface(was) {
		c.methods(was, now, at)
		c.methods(types.NewPointer(was), types.NewPointer(now), at)
	}
}

// fields compares the fields that a program can select, also the promoted ones.
func (c *comparison) fields(was *types.Struct, now types.Type, at place) {
	for _, name := range fieldNames(was, map[*types.Struct]bool{}) {
		old, _, _ := types.LookupFieldOrMethod(was, true, nil, name)
		next, _, _ := types.LookupFieldOrMethod(now, true, nil, name)
		if _, selectable := old.(*types.Var); !selectable {
			continue
		}
		if _, kept := next.(*types.Var); kept {
			c.objects(old, next, at.member(name, bothWays))
		} else {
			c.report(at.member(name, bothWays), "is removed")
		}
	}
}

func fieldNames(s *types.Struct, visited map[*types.Struct]bool) (names []string) {
	visited[s] = true
	for field := range s.Fields() {
		if field.Exported() {
			names = append(names, field.Name())
		}
		typ := field.Type().Underlying()
		if pointer, ok := typ.(*types.Pointer); ok {
			typ = pointer.Elem().Underlying()
		}
		if inner, ok := typ.(*types.Struct); ok && field.Embedded() && !visited[inner] {
			names = append(names, fieldNames(inner, visited)...)
		}
	}
	return names
}

func (c *comparison) methods(was, now types.Type, at place) {
	kept := types.NewMethodSet(now)
	for method := range types.NewMethodSet(was).Methods() {
		if old := method.Obj(); old.Exported() {
			if next := kept.Lookup(nil, old.Name()); next != nil {
				c.objects(old, next.Obj(), at.member(old.Name(), at.flow))
			} else {
				c.report(at.member(old.Name(), at.flow), "is removed")
			}
		}
	}
}

// interfaces allows fewer methods if programs only implement the interface, and more if they only call it.
func (c *comparison) interfaces(was, now *types.Interface, at place) {
	added, sealed := map[string]*types.Func{}, false
	for method := range now.Methods() {
		added[method.Name()] = method
	}
	for old := range was.Methods() {
		next, member := added[old.Name()], at.member(old.Name(), at.flow)
		delete(added, old.Name())
		switch {
		case !old.Exported():
			sealed = true
		case next == nil && at.toProgram:
			c.report(member, "is removed")
		case next != nil && !c.fits(old.Type(), next.Type(), member):
			c.report(member, "has another type")
		}
	}
	for name := range added {
		if at.toBerth && !sealed {
			c.report(at.member(name, at.flow), "is added")
		}
	}
}

// wantReachableKept complements apidiff, which compares the types of internal packages only by their names.
func wantReachableKept(t *testing.T, r release, now map[string]string) {
	broken, reached := reachableBreaks(loadAPI(t, exportFiles(t, r.source)), loadAPI(t, now))
	if r.commit == testrelease.Last {
		atLeast(t, "internal types", reached, 100)
	}
	listed, occurred := facts{}, facts{}
	for _, row := range matches("^\\| `([\\w.]+)` \\| ([^|]*)\\|", readFile(t, root, "test/releases/DESIGN.md")) {
		if strings.Contains(row[2], r.commit) {
			listed[row[1]] = true
		}
	}
	for change, origin := range broken {
		name := path.Base(strings.Fields(change)[0])
		if occurred[name] = true; !listed[name] {
			t.Errorf("%s, but programs reach it through %s: keep it as it was", change, origin)
		}
	}
	if err := listed.keptIn(occurred); err != nil {
		t.Errorf("these work again, remove them from DESIGN.md: %v", err)
	}
}

// sources is an importer of packages that have one file each.
type sources map[string]string

func (s sources) Import(path string) (*types.Package, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, s[path], 0)
	if err != nil {
		return nil, err
	}
	return (&types.Config{Importer: s, IgnoreFuncBodies: true}).Check(path, files, []*ast.File{file}, nil)
}

func TestGoAPI_FindsBreaksOfInternalTypes(t *testing.T) {
	const (
		one, two = "type T interface{ A() }", "type T interface{ A(); B() }"
		takes    = "func F(x.T)"
		returns  = "func F() x.T"
	)
	for _, c := range []struct{ public, was, now, want string }{
		{takes, one, two, "T.B is added"},
		{takes, two, one, ""},
		{returns, one, two, ""},
		{returns, two, one, "T.B is removed"},
		{"func F(func(x.T))", two, one, "T.B is removed"},
		{"type S struct{}; func (*S) M(...x.T)", one, two, "T.B is added"},
		{"type S struct{ F map[string][]*x.T }", one, two, "T.B is added"},
		{"type S struct{ f x.T }", one, two, ""},
		{"type A = x.T", two, one, "T.B is removed"},
		{takes, "type T interface{ a() }", "type T interface{ a(); B() }", ""},
		{takes, one, "type T interface{ A() error }", "T.A has another type"},
		{returns, "type T struct{ A, B int }", "type T struct{ A int }", "T.B is removed"},
		{returns, "type T struct{ A int }", "type T = U; type U struct{ e }; type e struct{ A, B int }", ""},
		{returns, "type T struct{ *e }; type e struct{ A int }", "type T struct{ A uint }", "T.A has another type"},
		{returns, "type T struct{ U *U }; type U int", "type T struct{ U *U }; type U string", "U has another underlying type"},
		{returns, "type T struct{}", "type T struct{ a []int }", "T is no longer comparable"},
		{returns, "type T int; func (T) M()", "type T int; func (*T) M()", "T.M is removed"},
		{returns, "type T int; func (*T) M() error", "type T int; func (*T) M() any", "T.M has another type"},
		{returns, "type T int; func (T) M(int) T", "type T int; func (T) M(...int) T", ""},
		{returns, "type T int; func (T) M() T", "type T int; func (T) M(int, ...int) T", "T.M has another type"},
		{returns, "type T int; func (T) M(int)", "type T int; func (T) M(...int)", "T.M has another type"},
		{returns, "type T struct{ A, B U }; type U int", "type T struct{ A U; B V }; type U int; type V int", "U has become two types"},
	} {
		load := func(internal string) publicAPI {
			pkg, err := sources{
				"berth": `package berth; import "berth/internal/x"; ` + c.public, "berth/internal/x": "package x; " + internal,
			}.Import("berth")
			testutil.NoError(t, err)
			return publicAPI{"berth": pkg}
		}
		broken, _ := reachableBreaks(load(c.was), load(c.now))
		if got := strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(broken)), ", "), "berth/internal/x.", ""); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
