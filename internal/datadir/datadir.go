// Package datadir decides where berth may write, given a data_dir that may belong to another
// program. Every writer calls Resolve before its first write.
//
// It also lists the state files, and reads and writes them: see Spec and File.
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

// Consul returns the data directory of Consul in which resolved lies, or "".
func Consul(resolved string) string {
	if filepath.Base(resolved) != subdirectory {
		return ""
	}
	return filepath.Dir(filepath.Clean(resolved))
}

// Started reports whether an agent has got as far as having an identity in resolved.
func Started(resolved string) bool { return directory(resolved).find(NodeID.Name, "serf") != "" }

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
		if Consul(configured) != "" { // the evidence is a file that berth has taken over
			return configured, nil
		}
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
	log.Warn("data_dir is Consul's: berth works in a subdirectory, takes over this agent's "+
		"services and checks, and changes none of Consul's files", "dir", resolved,
		"import", "keys, tokens and queries move with `consul snapshot save` and "+
			"`berth snapshot restore`, keys alone with `berth kv import`; until then a new cluster "+
			"has no tokens, and without acl.tokens.initial_management anyone can bootstrap its ACLs; see "+
			"docs/reference/migration-consul.md")
}
