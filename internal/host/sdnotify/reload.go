package sdnotify

import (
	"os"
	"path/filepath"
	"strings"
)

// ReloadSocket is where a unit's ExecReload reaches its agent, or "".
func ReloadSocket() string { return RuntimeFile("reload.sock") }

// RuntimeFile returns the path of a file in the unit's RuntimeDirectory. It is "" without one.
func RuntimeFile(name string) string {
	dir, _, _ := strings.Cut(os.Getenv("RUNTIME_DIRECTORY"), ":")
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, name)
}
