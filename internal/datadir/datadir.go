// Package datadir decides where berth may write, given a data_dir that may belong to another
// program. It only reads. Every writer calls Resolve before its first write.
package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
)

// subdirectory is berth's data directory inside Consul's. Its existence records the decision, so
// that removing Consul's files changes nothing. The name is one that nobody has by accident.
const subdirectory = "berth.data"

// Current returns the directory of an agent that has already started with this data_dir.
func Current(configured string) string {
	if configured != "" && directory(configured).has(subdirectory) {
		return filepath.Join(configured, subdirectory)
	}
	return configured
}

// Resolve returns the directory for berth's files: configured itself, or a subdirectory if
// configured is Consul's. It refuses the directory of any other program that it recognizes.
// usesRaft says that the caller will open the raft log. Resolving a result again returns it.
func Resolve(configured string, usesRaft bool) (string, error) {
	if current := Current(configured); configured == "" || current != configured {
		return current, nil
	}
	switch _, err := os.ReadDir(configured); {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return configured, nil // the caller creates it, or reports why it cannot
	case err != nil:
		return "", fmt.Errorf("data directory %s cannot be read by this user (uid %d); "+
			"change its owner, or set another data_dir: %w", configured, os.Getuid(), err)
	}
	switch program, evidence := directory(configured).owner(usesRaft); program {
	case "":
		return configured, nil
	case consul:
		return filepath.Join(configured, subdirectory), nil
	default:
		return "", fmt.Errorf("data directory %s belongs to %s (it has %s) and was not changed: "+
			"set data_dir to a directory of berth's own, such as /var/lib/berth",
			configured, program, evidence)
	}
}

// Explain logs why berth works in resolved, if that is not the configured directory.
func Explain(log *slog.Logger, configured, resolved string) {
	if resolved == configured {
		return
	}
	if directory(configured).find(consulFiles...) == "" {
		log.Info("data_dir was Consul's: berth keeps working in its subdirectory", "dir", resolved)
		return
	}
	log.Warn("data_dir is Consul's: berth neither loads nor changes Consul's data, "+
		"and works in a subdirectory", "dir", resolved,
		"import", "run `consul kv export >keys.json` against Consul, then "+
			"`berth kv import @keys.json`; for tokens, queries and services see "+
			"docs/migration-consul.md")
}
