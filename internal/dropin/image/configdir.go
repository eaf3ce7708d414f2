package image

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"berth/internal/config"
)

const localConfigVar = "CONSUL_LOCAL_CONFIG"

func (m *Image) configDir() string {
	return cmp.Or(m.getenv("CONSUL_CONFIG_DIR"), m.root+consulConfigDir)
}

// localConfigFile is where Consul's entrypoint writes CONSUL_LOCAL_CONFIG.
func (m *Image) localConfigFile() string { return filepath.Join(m.configDir(), "local.json") }

// addConfigDir has the agent read Consul's configuration directory before the files that the
// command names. A directory that cannot be read is added too, so that the start fails.
func (m *Image) addConfigDir(c Command, src *config.Sources) {
	if dir := m.root + "/config"; c.FlagsOnly && !names(src.Files, dir) {
		if _, err := os.Stat(dir); err == nil { // the directory of the images with such commands
			src.Files = prepend(dir, src.Files)
		}
	}
	dir := m.configDir()
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) && m.getenv("CONSUL_CONFIG_DIR") == "" {
		return // hidden by a mount of /consul
	}
	if names(src.Files, dir) {
		return
	}
	var unnamed []string
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		isConfig := slices.Contains([]string{".hcl", ".json", ".yaml", ".yml"}, filepath.Ext(path))
		if isConfig && !names(src.Files, path) {
			unnamed = append(unnamed, e.Name())
		}
	}
	selects := slices.ContainsFunc(src.Files, func(f string) bool { return within(f, dir) })
	switch {
	case selects && c.Direct:
		// Several agents may share the directory, each with a file of its own.
		if len(unnamed) > 0 {
			src.Warn(fmt.Sprintf("%s has files that are not read, as in Consul's image, because "+
				"the command names others: %s; add -config-dir=%[1]s to read them",
				dir, strings.Join(unnamed, ", ")))
		}
	case selects && !c.Consul && err == nil && len(unnamed) == 0:
		// Reading the named files twice would run their watches twice.
	default:
		src.Files = prepend(dir, src.Files)
	}
}

// names reports whether path is one of paths, in any spelling.
func names(paths []string, path string) bool {
	return slices.ContainsFunc(paths, func(p string) bool { return absolute(p) == absolute(path) })
}

// writeLocalConfig stores CONSUL_LOCAL_CONFIG as Consul's entrypoint does. That replaces the file
// of an earlier start, and gives the document its place in the alphabetical order. If it fails,
// as on a read-only mount, the agent reads the variable itself.
func (m *Image) writeLocalConfig() {
	text := m.getenv(localConfigVar)
	if !json.Valid([]byte(text)) || m.localConfigIsStored() {
		return
	}
	// Root writes here into a directory that the agent's user may own.
	const flags = os.O_WRONLY | os.O_CREATE | os.O_TRUNC | syscall.O_NOFOLLOW
	f, err := os.OpenFile(m.localConfigFile(), flags, 0o644)
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = f.WriteString(text + "\n") // a short file fails the start as invalid JSON
}

func (m *Image) localConfigIsStored() bool {
	stored, err := os.ReadFile(m.localConfigFile())
	return err == nil && strings.TrimSpace(string(stored)) == strings.TrimSpace(m.getenv(localConfigVar))
}

// readLocalConfigOnce chooses between CONSUL_LOCAL_CONFIG and its file.
func (m *Image) readLocalConfigOnce(src *config.Sources) {
	file := m.localConfigFile()
	if m.getenv(localConfigVar) == "" || !names(src.Files, file) && !names(src.Files, m.configDir()) {
		return
	}
	switch _, err := os.Stat(file); {
	case m.localConfigIsStored():
		src.Environ = slices.DeleteFunc(slices.Clone(src.Environ), func(variable string) bool {
			return strings.HasPrefix(variable, localConfigVar+"=")
		})
	case errors.Is(err, fs.ErrNotExist):
		src.Files = slices.DeleteFunc(slices.Clone(src.Files), func(f string) bool {
			return absolute(f) == absolute(file)
		})
	case err == nil:
		src.Warn(file + " differs from " + localConfigVar + ", and both are read: " +
			"remove the file if Consul's image has written it")
	}
}
