package daemon

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"berth/daemon/options"
)

// raiseBindRight activates the right to bind ports below 1024, if the program file has that right (see internal/host/setcap)
// and the process is not root. Without the right, binding such a port fails later with a clear error.
func raiseBindRight() {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	if unix.Capget(&header, &data[0]) != nil {
		return
	}
	const bit = 1 << unix.CAP_NET_BIND_SERVICE
	if data[0].Permitted&bit == 0 || data[0].Effective&bit != 0 {
		return
	}
	data[0].Effective |= bit
	// Rights belong to threads, and Go may bind on any of them. This works only in programs without cgo, as berth is.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&data[0])), 0)
}

// startLasts is the time after which an agent has done what it does only at its start.
const startLasts = 20 * time.Second

// returnMemory gives memory back that only the start has needed.
func returnMemory(ctx context.Context) error {
	// A stop does not wait for it: it cannot be interrupted, and takes seconds on a busy host.
	defer time.AfterFunc(startLasts, debug.FreeOSMemory).Stop()
	<-ctx.Done()
	return nil
}

// useProcessors lets a server with a data directory run one thread more than the machine has processors. While a write waits for
// the disk, Go keeps its thread occupied for a moment.
func useProcessors(cfg *options.Config) {
	if cfg.Store.Server && cfg.Node.DataDir != "" && os.Getenv("GOMAXPROCS") == "" {
		addProcessor()
	}
}

// addProcessor acts once, since the agent may start again in the same process.
var addProcessor = sync.OnceFunc(func() { runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1) })
