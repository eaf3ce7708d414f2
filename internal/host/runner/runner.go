// Package runner runs other programs of this machine, behind an interface that tests can replace.
package runner

import (
	"bytes"
	"cmp"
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
	// Has reports whether a program is installed.
	Has(name string) bool
	// Run runs argv with stdin and returns its output. The error has what the program wrote to stderr.
	Run(ctx context.Context, stdin string, argv ...string) (string, error)
}

// JobLimit is how long the restart of a service may take.
const JobLimit = 2 * time.Minute

// System runs programs of this machine.
type System struct {
	Limit time.Duration // 0 is 20 s
}

// Has also looks in directories that are not in the PATH of every user, such as /usr/sbin.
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

// Run stops the program when the limit is over.
func (s System) Run(ctx context.Context, stdin string, argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(s.Limit, 20*time.Second))
	defer cancel()
	p := program(argv[0])
	if p == "" {
		return "", fmt.Errorf("%s: not installed", argv[0])
	}
	cmd := exec.CommandContext(ctx, p, argv[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not end a cleanup; it ends the others through ctx
	// On a busy host, the output of a job that has succeeded can take longer than a second to end.
	cmd.WaitDelay = max(time.Second, s.Limit)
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

// Finish runs a program to its end, also after Ctrl-C, because a job that systemd has begun goes on. It trims the output,
// and makes it a part of the error if the program fails.
func Finish(ctx context.Context, r Runner, argv ...string) (string, error) {
	out, err := r.Run(context.WithoutCancel(ctx), "", argv...)
	switch out = strings.TrimSpace(out); {
	case err == nil:
		return out, nil
	case out != "":
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return "", err
}
