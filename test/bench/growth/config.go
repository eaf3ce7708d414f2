//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// configScenarios reload an agent with a large file.
func configScenarios() []scenario {
	return []scenario{
		{name: "config-unknown", size: 120, noACLs: true, jobs: []job{
			{what: "refuse a reload with %s unknown keys", run: refuseUnknownKeys},
		}},
	}
}

func refuseUnknownKeys(ctx context.Context, a *agent, size int) error {
	pairs := make([]string, size)
	for i := range pairs {
		pairs[i] = fmt.Sprintf(`"stray_key_%d": 1`, i)
	}
	switch err := reloadWith(ctx, a, "stray.json", "{"+strings.Join(pairs, ",\n")+"}"); {
	case err == nil:
		return errors.New("the agent has accepted the file")
	case !strings.Contains(err.Error(), "invalid config key"):
		return err
	}
	return nil
}
