// Package runner runs other programs of this machine, behind an interface that tests can replace.
package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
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

// System runs programs of this machine.
type System struct{}

// Has also looks in folders that are not in the PATH of every user, such as /usr/sbin.
func (System) Has(name string) bool { return program(name) != "" }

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
func (System) Run(ctx context.Context, stdin string, argv ...string) (string, error) {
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
