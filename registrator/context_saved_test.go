package registrator

import (
	"os"
	"path/filepath"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestCurrentContext_AsSaved(t *testing.T) {
	testutil.AsSaved(t, "{\n  \"currentContext\": \"remote\"\n}\n", func(t *testing.T, saved string) {
		dir := t.TempDir()
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(saved), 0o600))
		env := map[string]string{"DOCKER_CONFIG": dir}
		cfg := &Config{Getenv: func(name string) string { return env[name] }}
		testutil.Equal(t, currentContext(cfg), "remote")
	})
}
