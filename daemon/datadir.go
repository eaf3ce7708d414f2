package daemon

import (
	"berth/daemon/options"
	"berth/internal/datadir"
)

// resolveDataDir points every component at the directory in which berth may write. Loading the
// configuration does not do this, because `berth validate` may run on another host.
func resolveDataDir(cfg *options.Config) error {
	dir, err := datadir.Resolve(cfg.Node.DataDir, cfg.Store.Server)
	if err != nil {
		return err
	}
	cfg.Node.DataDir, cfg.Store.DataDir = dir, dir
	cfg.Checks.DataDir, cfg.Registrator.DataDir = dir, dir
	return nil
}
