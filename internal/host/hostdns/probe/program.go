package probe

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/rootonly"
	"berth/internal/host/sidecar"
)

// ErrNoCopy means that a sidecar's host has no program that its units can run.
var ErrNoCopy = errors.New("the agent runs in a container, so the standby needs a copy of this program")

// sidecarUnit chooses the host's copy of the program. The usual one comes first, since the running one may be a download
// that is soon deleted.
func sidecarUnit(h *hostdns.Host) (*AgentUnit, error) {
	program, err := sidecar.Program, error(nil)
	if checkProgram(h, program) != nil {
		if program, err = os.Executable(); err == nil {
			err = checkProgram(h, program)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w, and %w: put it where only root can write, such as %s or /opt/bin/berth, and run that copy",
			ErrNoCopy, err, sidecar.Program)
	}
	return &AgentUnit{program, "root", "root"}, nil
}

// checkProgram returns why a unit must not run a program as root.
func checkProgram(h *hostdns.Host, path string) error {
	target, _ := filepath.EvalSymlinks(path) // rootonly reports that error
	switch {
	case strings.ContainsAny(path, "\"'\\$%;\n"):
		return fmt.Errorf("a unit cannot name the path %q", path)
	case filepath.Base(path) != "berth": // by that name, commands recognize the standby's sockets
		return fmt.Errorf("%s is not named berth", path)
	case h.Root != "":
		return nil
	case isBelow(target, "/run", "/dev"):
		return fmt.Errorf("%s would be gone after a reboot", path)
	}
	return rootonly.Check(path)
}

// PathSettings returns the lines with which a unit has to end, so that it finds the program at boot and in its sandbox.
func (u *AgentUnit) PathSettings() (text string) {
	if !isBelow(u.Program, "/usr") {
		text += "\n[Unit]\nRequiresMountsFor=\"" + u.Program + "\"\n"
	}
	if isBelow(u.Program, "/root", "/home") {
		text += "\n[Service]\nProtectHome=read-only\n"
	}
	return text
}

func isBelow(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path, dir+"/") })
}
