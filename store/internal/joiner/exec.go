package joiner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"berth/internal/text/redact"
)

const (
	// joinExec starts an entry of retry_join that is a command. Only the configuration may have
	// one: addresses from the API must never get to joinAddresses.
	joinExec = "exec="

	joinExecTimeout   = 30 * time.Second
	joinExecMaxOutput = 64 << 10
)

// IsCommand reports whether an entry of retry_join is a command.
func IsCommand(entry string) bool { return strings.HasPrefix(entry, joinExec) }

// joinAddresses replaces each command among entries with the addresses that it prints. A command
// that fails does not hide the other entries.
func joinAddresses(ctx context.Context, entries []string) (addrs []string, err error) {
	for _, entry := range entries {
		if !IsCommand(entry) {
			addrs = append(addrs, entry)
			continue
		}
		found, failure := runJoinCommand(ctx, strings.TrimPrefix(entry, joinExec))
		addrs, err = append(addrs, found...), errors.Join(err, failure)
	}
	return addrs, err
}

// runJoinCommand uses a shell only for a command that needs one, because an image may have none.
func runJoinCommand(ctx context.Context, command string) ([]string, error) {
	args := strings.Fields(command)
	if len(args) == 0 || strings.Contains(args[0], "=") ||
		strings.ContainsAny(command, "\"'`\\$|&;<>()*?~\n") {
		args = []string{"/bin/sh", "-c", command}
	}
	ctx, cancel := context.WithTimeout(ctx, joinExecTimeout)
	defer cancel()
	var stdout, stderr boundedOutput
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &stdout, &stderr, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	// Errors leave out the arguments, which may have credentials.
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%s%s: %w: %.500s",
			joinExec, args[0], errors.Join(ctx.Err(), err), redact.Output(string(bytes.TrimSpace(stderr)), args))
	}
	addrs := strings.Fields(string(stdout))
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%s%s printed no address", joinExec, args[0])
	}
	return addrs, nil
}

type boundedOutput []byte

func (b *boundedOutput) Write(p []byte) (int, error) {
	if len(*b)+len(p) > joinExecMaxOutput {
		return 0, errors.New("too much output")
	}
	*b = append(*b, p...)
	return len(p), nil
}
