package dockertest

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"testing"
)

// shared is the engine of Shared.
var shared struct {
	sync.Mutex // guards engine
	engine     *Engine
}

// Shared is an engine for tests that do not stop the engine. The first call starts it, and each test finds
// it without containers. Tests that use it must not run in parallel; the package's TestMain calls Main.
func Shared(t testing.TB) *Engine {
	t.Helper()
	Require(t)
	Default().binDir(t) // may skip, which the stand-in for t cannot
	shared.Lock()
	defer shared.Unlock()
	if shared.engine == nil {
		shared.engine = Start(&process{})
	}
	e := &Engine{t: t, dir: shared.engine.dir, bin: shared.engine.bin}
	t.Cleanup(e.removeContainers)
	return e
}

// Main runs the tests, stops the shared engine, and gives the exit status for TestMain.
func Main(m *testing.M) int {
	code := m.Run()
	if e := shared.engine; e != nil {
		e.t.(*process).end()
	}
	return code
}

// process is a testing.TB for the whole test process: Start needs one.
type process struct {
	testing.TB
	cleanups []func()
}

func (p *process) Helper()                      {}
func (p *process) Cleanup(f func())             { p.cleanups = append(p.cleanups, f) }
func (p *process) Log(args ...any)              { fmt.Fprintln(os.Stderr, args...) }
func (p *process) Fatal(args ...any)            { p.Log(args...); runtime.Goexit() }
func (p *process) Fatalf(f string, args ...any) { p.Fatal(fmt.Sprintf(f, args...)) }

func (p *process) end() {
	for i := len(p.cleanups) - 1; i >= 0; i-- {
		p.cleanups[i]()
	}
}
