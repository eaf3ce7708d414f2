package backup

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"
)

func TestExplain_TheRemedyFitsTheCause(t *testing.T) {
	for want, cause := range map[string]error{
		"writable":        &fs.PathError{Path: "/srv/backups/x", Err: syscall.EACCES},
		"ReadWritePaths":  &fs.PathError{Path: "/srv", Err: syscall.EROFS},
		"data directory":  &fs.PathError{Path: "/data/scratch", Err: syscall.EROFS},
		"free some space": &fs.PathError{Path: "/srv/backups/x", Err: syscall.ENOSPC},
		"check that path": &fs.PathError{Path: "/srv/backups", Err: syscall.ENOTDIR},
		"kv export":       errUnverified,
	} {
		if got := explain(cause, "/srv/backups").Error(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
