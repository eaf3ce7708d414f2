package arch

import (
	"os"
	"path/filepath"
	"testing"

	"gopkg.in/yaml.v3"

	"berth/internal/testkit/testutil"
)

// The driver is named because other drivers, such as journald, refuse max-size.
func TestComposeFiles_LimitTheirLogsAndStartWithUsernsRemap(t *testing.T) {
	for _, pattern := range []string{"compose.yaml", "compose/*/*compose.y*ml", "compose/*/*/*compose.y*ml"} {
		files, err := filepath.Glob("../../" + pattern)
		testutil.NoError(t, err)
		testutil.Equal(t, len(files) > 0, true)
		for _, file := range files {
			text, err := os.ReadFile(file)
			testutil.NoError(t, err)
			var project struct {
				Services map[string]struct {
					Logging struct {
						Driver  string
						Options map[string]string
					}
					User        string
					NetworkMode string `yaml:"network_mode"`
					UsernsMode  string `yaml:"userns_mode"`
				}
			}
			testutil.NoError(t, yaml.Unmarshal(text, &project))
			for name, s := range project.Services {
				if s.Logging.Driver != "json-file" || s.Logging.Options["max-size"] == "" {
					t.Errorf("%s: the log of %s has no limit", file, name)
				}
				if needsHost := s.User == "0:0" || s.NetworkMode == "host"; needsHost && s.UsernsMode != "host" {
					t.Errorf("%s: %s lacks userns_mode: host", file, name)
				}
			}
		}
	}
}
