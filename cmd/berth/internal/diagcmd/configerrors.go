package diagcmd

import (
	"errors"
	"os"

	"berth/daemon/options"
	"berth/internal/config"
)

// configErrors lists those of a directory. For an agent that is down, it also says that this user cannot look for them.
func configErrors(dir string, agentDown bool) []string {
	if _, err := os.ReadDir(dir); agentDown && errors.Is(err, os.ErrPermission) {
		return []string{"only `sudo berth status` can look for one in " + dir}
	} else if err != nil {
		return nil
	}
	cfg, err := options.Validate([]string{dir})
	if err == nil {
		err = cfg.CheckDefinitions(true)
	}
	if all, ok := errors.AsType[*config.Error](err); ok {
		return all.Problems
	}
	if err != nil {
		return []string{err.Error()}
	}
	return nil
}
