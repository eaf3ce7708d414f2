package hostinit

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/enroll"
)

// FileName is the configuration file that init writes. It sorts last, so it overrides the
// package's berth.yaml, which stays as dpkg knows it.
const FileName = enroll.ConfigFile

const fileHeader = "# Written by `berth init`. It overrides the other files, and may be edited.\n" +
	"# It may have the key of the cluster: keep it from other users.\n"

// confFile is the text of that file. Changes keep the lines that an operator has added.
type confFile string

// with sets a key at the top level.
func (f confFile) with(key string, value any) confFile {
	text, _ := json.Marshal(value) // strings, numbers, and lists and maps of them; JSON is YAML
	return f.replace(key, fmt.Sprintf("%s: %s\n", key, text))
}

func (f confFile) without(key string) confFile { return f.replace(key, "") }

func (f confFile) has(key string) bool { return strings.Contains("\n"+string(f), "\n"+key+":") }

func (f confFile) replace(key, entry string) confFile {
	if f == "" {
		f = fileHeader
	}
	lines := slices.Collect(strings.Lines(strings.TrimSuffix(string(f), "\n") + "\n"))
	first := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, key+":") })
	if first < 0 {
		return confFile(strings.Join(lines, "") + entry)
	}
	end := first + 1
	for i := end; i < len(lines); i++ {
		if line := strings.TrimSpace(lines[i]); line == "" || line[0] == '#' {
			continue
		}
		if !strings.ContainsAny(lines[i][:1], " \t-]}") { // the next key
			break
		}
		end = i + 1
	}
	return confFile(strings.Join(slices.Replace(lines, first, end, entry), ""))
}

// shown is the text without the gossip key and without the lines of others, which may be secrets.
func (f confFile) shown(before confFile) string {
	var b strings.Builder
	old := slices.Collect(strings.Lines(string(before)))
	for line := range strings.Lines(string(f)) {
		switch {
		case strings.HasPrefix(line, "#"), slices.Contains(old, line):
		case strings.HasPrefix(line, "encrypt:"):
			b.WriteString("    encrypt: (hidden)\n")
		default:
			b.WriteString("    " + line)
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// withMember sets what every host of a cluster has. key is "" with host certificates.
func (h *host) withMember(f confFile, key, aclMode string, openDNS bool) confFile {
	if !slices.Contains(h.set, "data_dir") {
		f = f.with("data_dir", DataDir)
	}
	acl := map[string]any{
		"enabled": aclMode != berth.ACLOff, "default_policy": "deny",
		"dry_run": aclMode == berth.ACLDryRun, "root_cli": true,
	}
	if aclMode == berth.ACLAllow {
		acl["default_policy"] = "allow"
	}
	if openDNS && restrictsDNS(h.cfg) {
		acl["dns"] = "all"
	}
	if key == "" {
		f = f.without("encrypt")
	} else {
		f = f.with("encrypt", key)
	}
	// The members of the last run also name the servers that came after retry_join was written.
	return f.with("acl", acl).with("rejoin_after_leave", true)
}

// withRole makes the agent a server, with backups, or a client. A server that expects one starts a cluster.
func (h *host) withRole(f confFile, server bool, expect int) confFile {
	if h.cfg.Cluster.Bootstrap {
		f = f.with("bootstrap", false)
	}
	return h.withBackups(f.with("server", server).with("bootstrap_expect", expect), server)
}
