//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// configScenarios reload an agent with a large file. Each has its own agent, because the heap that
// one file leaves would count for the next.
func configScenarios() []scenario {
	list := func(name, what, file, head, item, tail string) scenario {
		run := func(ctx context.Context, a *agent, kib int) error {
			return reloadWith(ctx, a, file, head+strings.Repeat(item, kib<<10/len(item))+tail)
		}
		jobs := []job{{what: "reload with a list of %s KiB in " + what, run: run}}
		return scenario{name: "config-list-" + name, size: 1638, noACLs: true, jobs: jobs}
	}
	return []scenario{
		{name: "config-unknown", size: 120, noACLs: true, jobs: []job{
			{what: "refuse a reload with %s unknown keys", run: refuseUnknownKeys},
		}},
		// The command's arguments are only stored, so the cost is that of reading the file.
		list("hcl", "HCL", "list.hcl", `notify { command = ["true",`, `"a",`, "] }"),
		list("json", "JSON", "list.json", `{"notify": {"command": ["true"`, `,"a"`, "]}}"),
		list("yaml", "YAML", "list.yaml", "notify:\n command:\n - 'true'\n", " - a\n", ""),
		list("flow", "YAML's flow style", "list.yaml", `notify: {command: ["true",`, `"a",`, "]}"),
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
