package aclcmd

import (
	"os"
	"path/filepath"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestTemplated_FileAsSaved(t *testing.T) {
	const template = "# ours\nTemplatedPolicy \"builtin/service\" { Name = \"api\" }\n"
	testutil.AsSaved(t, template, func(t *testing.T, saved string) {
		file := filepath.Join(t.TempDir(), "t.hcl")
		testutil.NoError(t, os.WriteFile(file, []byte(saved), 0o600))
		got, err := templated("", file, nil)
		testutil.NoError(t, err)
		testutil.Equal(t, got[0].TemplateVariables.Name, "api")
	})
}
