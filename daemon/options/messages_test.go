package options

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// optionLike matches a key of a section, or a word with an underscore.
var optionLike = regexp.MustCompile(`[ "'(]((?:acl|addresses|autopilot|\w+_config|gossip_[lw]an|` +
	`limits|performance|ports|raft_logstore|registrator|telemetry|tls|unix_sockets)` +
	`(?:\.[a-z]\w*)+|[a-z]+(?:_[a-z0-9]+)+)`)

// notOptions are words of messages that belong to watches, ACL rules, metadata or other programs.
var notOptions = strings.Fields(`handler_type http_handler_config http_handler_config.timeout
	http_handler_config.path berth_save_upstreams berth_has_resolv_conf berth_divert search_domains_append cap_net_bind_service words_so_far
	so_far non_voter service_prefix addresses.md limits.md docker_gwbridge dns_search dns_backup dns_prefer dns_limit
	network_mode accepted_payload_size proxy_pass name_servers local_nameservers`)

func TestMessages_NameOptionsThatExist(t *testing.T) {
	known := map[string]bool{}
	for _, key := range listedKeys(Reference()) {
		parts := strings.Split(key, ".")
		for i, part := range parts {
			known[part], known[strings.Join(parts[:i+1], ".")] = true, true
		}
	}
	checked := 0
	testutil.NoError(t, filepath.WalkDir("../..", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".go" || strings.Contains(name, "test") {
			return err
		}
		for _, message := range messagesIn(t, name) {
			for _, match := range optionLike.FindAllStringSubmatch(message, -1) {
				if checked++; !known[match[1]] && !slices.Contains(notOptions, match[1]) {
					t.Errorf("%s names %s, which is no option: correct it, or list it", name, match[1])
				}
			}
		}
		return nil
	}))
	if checked < 100 {
		t.Errorf("only %d names were found", checked)
	}
}

// messagesIn returns the string literals of a Go file that have several words, without struct tags.
func messagesIn(t *testing.T, name string) (messages []string) {
	text, err := os.ReadFile(name)
	testutil.NoError(t, err)
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(name, -1, len(text)), text, nil, 0)
	for _, kind, literal := s.Scan(); kind != token.EOF; _, kind, literal = s.Scan() {
		if kind == token.STRING && strings.Contains(literal, " ") && !strings.HasPrefix(literal, "`key:") {
			messages = append(messages, literal)
		}
	}
	return messages
}
