package hostinit

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/config/newinstall"
	"berth/internal/datadir/backupfile"
)

// SidecarDirs are what a container has to share with its host, so that its agent is set up like the package's.
var SidecarDirs = []string{ConfigDir, DataDir, backupfile.DefaultDir}

const (
	firstFile = "berth.yaml"
	firstText = "# The configuration of berth. docs/reference/config.md lists all options. After a change run `berth reload`.\n" +
		"data_dir: " + DataDir + "\n"
	loneServer = "# A datacenter with a single host, until `berth init` secures it or joins a cluster.\n" +
		"server: true\nbootstrap_expect: 1\n"
)

// Sidecar prepares the first start of an agent in a container as the package does on a host, and joins the cluster of a
// token as Agent does. token is nil if none was given.
func Sidecar(ctx context.Context, environ []string, token Tokens, out io.Writer) error {
	if err := cmp.Or(os.Chmod(ConfigDir, 0o750), os.Chmod(DataDir, 0o700), os.Chmod(backupfile.DefaultDir, 0o700)); err != nil {
		return fmt.Errorf("%w: set `user: \"0:0\"`, and mount the directory without :ro", err)
	}
	h := &host{Options: Options{Out: out, machine: thisMachine}, settings: settings{confDir: ConfigDir}}
	h.sources.Dirs, h.sources.Environ = []string{ConfigDir}, environ
	if h.readConfig() != nil {
		return nil // the agent reports it
	}
	if err := h.writeFirstFiles(token == nil); err != nil {
		return fmt.Errorf("write the first configuration: %w", err)
	}
	if token == nil || h.readConfig() != nil {
		return nil
	}
	j := &joiner{host: h, server: isServer(environ)}
	return j.useToken(ctx, token)
}

// writeFirstFiles leaves a configuration alone that has its data directory.
func (h *host) writeFirstFiles(asServer bool) error {
	if slices.Contains(h.set, "data_dir") || exists(filepath.Join(ConfigDir, firstFile)) {
		return nil
	}
	if defaults := filepath.Join(ConfigDir, newinstall.FileName); !h.hasStarted() && !exists(defaults) {
		if err := h.owner.WriteConfig(defaults, newinstall.Defaults); err != nil {
			return err
		}
	}
	text := firstText
	if _, chosen := h.cfg.UserSetting("server"); asServer && chosen == "" && len(h.cfg.Store.Join.LAN) == 0 {
		text += loneServer
	}
	return h.owner.WriteConfig(filepath.Join(ConfigDir, firstFile), text)
}

// isServer reports whether variables, which override every file, make the agent a server.
func isServer(environ []string) bool {
	cfg, err := options.Sources{Sources: config.Sources{Environ: environ}}.Validate()
	return err == nil && cfg.Store.Server
}
