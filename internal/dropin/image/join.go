package image

import (
	"os"
	"path/filepath"

	"berth/internal/join/enroll"
)

// DataDirs are the usual data directories of the container's agent. Commands look there for its
// socket, since they do not know its command line.
func (m *Image) DataDirs() []string {
	standard, _ := m.standardDataDir()
	return []string{standard, m.root + berthDataDir}
}

// joinsByToken reports whether the default command's agent has a join token, or has used one.
func (m *Image) joinsByToken() bool {
	_, err := os.Stat(filepath.Join(m.root+berthDataDir, enroll.SettingsDir))
	return err == nil || m.getenv("BERTH_JOIN_TOKEN") != "" || m.getenv("BERTH_JOIN_TOKEN_FILE") != ""
}
