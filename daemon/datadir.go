package daemon

import (
	"fmt"
	"os"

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

// withRecoveryHint adds the remedy to the error of an agent whose files `berth recover` has changed only in part.
func withRecoveryHint(err error, dataDir string) error {
	if _, unmarked := os.Stat(datadir.RecoveryBegun.In(datadir.Current(dataDir)).Path); err == nil || unmarked != nil {
		return err
	}
	return fmt.Errorf("`berth recover` was interrupted on this host: run it again, with the same FILE if it had one. "+
		"Until then the agent cannot start: %w", err)
}
