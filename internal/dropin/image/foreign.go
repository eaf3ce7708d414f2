package image

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// isForeign reports whether word names another program, and is not a misspelt command.
func (m *Image) isForeign(word string) bool {
	if strings.Contains(word, "/") || slices.Contains([]string{"sh", "ash", "bash"}, word) {
		return true
	}
	_, err := exec.LookPath(word)
	return m.DropIn && err == nil
}

// replaced reports whether word names a script of the user's that has the name of our entrypoint.
func (m *Image) replaced(word string) bool {
	if filepath.Base(word) != entrypoint {
		return false
	}
	path, err := exec.LookPath(word)
	if err != nil {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return true
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 64))
	return !bytes.HasPrefix(head, []byte("#!/berth "+viaScript))
}
