// Package consuldir reads what a Consul agent has persisted in its data directory. It never writes.
package consuldir

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"berth"
)

// maxFileBytes is far above what Consul's API accepts.
const maxFileBytes = 16 << 20

// NodeID returns the agent's node ID, or "" if it has stored none.
func NodeID(dir string) (string, error) {
	path := filepath.Join(dir, "node-id")
	b, _, err := readFile(path)
	if err != nil {
		return "", unlessMissing(err)
	}
	id := strings.ToLower(strings.TrimSpace(string(b)))
	if !berth.IsUUID(id) {
		return "", fmt.Errorf("%s does not hold a UUID", path)
	}
	return id, nil
}

// Tokens returns the agent tokens that were set by API, by kind.
func Tokens(dir string) (map[string]string, error) {
	path := filepath.Join(dir, "acl-tokens.json")
	b, _, err := readFile(path)
	if err != nil {
		return nil, unlessMissing(err)
	}
	var tokens map[string]string
	if err := json.Unmarshal(b, &tokens); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if old := tokens["agent_master"]; old != "" && tokens["agent_recovery"] == "" {
		tokens["agent_recovery"] = old
	}
	maps.DeleteFunc(tokens, func(kind, secret string) bool {
		return secret == "" || kind == "agent_master"
	})
	return tokens, nil
}

// LastRun returns a value that changes whenever Consul runs in dir, but not when dir is copied:
// each run appends to serf's snapshot. It is "" once Consul's files are removed.
func LastRun(dir string) string {
	b, _, err := readFile(filepath.Join(dir, "serf", "local.snapshot"))
	if err != nil {
		return ""
	}
	return digest(b)
}

func digest(b []byte) string { return fmt.Sprintf("%.16x", sha256.Sum256(b)) }

func readFile(path string) ([]byte, fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFileBytes {
		return nil, nil, fmt.Errorf("%s is no regular file of at most %d bytes", path, maxFileBytes)
	}
	b, err := os.ReadFile(path)
	return b, info, err
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
