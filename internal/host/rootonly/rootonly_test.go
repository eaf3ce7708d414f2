package rootonly

import (
	"os"
	"os/exec"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestCheck(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("changing owners needs root")
	}
	for change, ok := range map[string]bool{
		"true":                        true,
		"chmod 775 bin":               true,
		"mv bin real; ln -s real bin": true,
		"chown 1 bin/berth":           false,
		"chown 1 bin":                 false,
		"chmod 757 bin/berth":         false,
		"chgrp 50 bin; chmod 775 bin": false,
		"rm bin/berth":                false,
		"rm -r bin; ln -s bin bin":    false,

		"mv bin real; mkdir -m 777 open; ln -s ../real open/link; ln -s open/link bin": false,
	} {
		script := exec.Command("sh", "-ec", "umask 022; mkdir bin; touch bin/berth; "+change)
		script.Dir = t.TempDir()
		testutil.NoError(t, os.Chmod(script.Dir, 0o700))
		testutil.NoError(t, script.Run())
		if err := checkBelow(script.Dir, "bin/berth"); (err == nil) != ok {
			t.Errorf("after %s: got %v", change, err)
		}
	}
}
