package hostdns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"berth/internal/host/sockets"
)

// Runner runs other programs.
type Runner interface {
	// Has tells whether a program is installed.
	Has(name string) bool
	// Run runs argv with stdin and returns its output. The error has what the program wrote to stderr.
	Run(ctx context.Context, stdin string, argv ...string) (string, error)
}

// runLimit is how long a program may take.
const runLimit = 20 * time.Second

// system runs programs of this machine.
type system struct{}

// Has also looks in folders that are not in the PATH of every user, such as /usr/sbin.
func (system) Has(name string) bool { return program(name) != "" }

func program(name string) string {
	if p, err := exec.LookPath(name); err == nil {
		return p
	}
	for _, dir := range []string{"/usr/sbin", "/sbin", "/usr/bin", "/bin", "/usr/local/bin"} {
		p := filepath.Join(dir, name)
		if st, err := os.Stat(p); err == nil && st.Mode()&0o111 != 0 && !st.IsDir() {
			return p
		}
	}
	return ""
}

// Run stops the program after runLimit.
func (system) Run(ctx context.Context, stdin string, argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	p := program(argv[0])
	if p == "" {
		return "", fmt.Errorf("%s: not installed", argv[0])
	}
	cmd := exec.CommandContext(ctx, p, argv[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not end a cleanup; it ends the others through ctx
	cmd.WaitDelay = time.Second
	var out, complaint bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &complaint
	if err := cmd.Run(); err != nil {
		if text := strings.TrimSpace(complaint.String()); text != "" {
			err = fmt.Errorf("%w: %s", err, text)
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = fmt.Errorf("did not end in time: %w", err)
		}
		return out.String(), fmt.Errorf("%s: %w", strings.Join(argv, " "), err)
	}
	return out.String(), nil
}

// interfaceAddrs lists the addresses of interfaces that are up.
func interfaceAddrs() []Address {
	ifs, _ := net.Interfaces() // without them there are no addresses
	var all []Address
	for _, i := range ifs {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		for _, ip := range sockets.Addrs(i.Addrs()) {
			all = append(all, Address{i.Name, ip})
		}
	}
	return all
}

func InParallel[In, Out any](list []In, f func(In) Out) []Out {
	out := make([]Out, len(list))
	var all sync.WaitGroup
	for i, in := range list {
		all.Go(func() { out[i] = f(in) })
	}
	all.Wait()
	return out
}

func (h *Host) RunAll(ctx context.Context, commands [][]string) error {
	var errs []error
	for _, argv := range commands {
		_, err := h.Runner().Run(ctx, "", argv...)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
