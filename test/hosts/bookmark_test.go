//go:build hosts

package hosts

import (
	"regexp"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestBookmark follows what `berth ui -bookmark` prints on a host with a firewall.
func TestBookmark(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	phone := l.NewHost(2)
	server := l.Cluster(1, lab.EnableUFW)[0]
	printed := server.Sh("berth ui -bookmark phone")
	t.Log(printed)
	find := func(pattern string) []string {
		m := regexp.MustCompile(pattern).FindStringSubmatch(printed)
		if m == nil {
			t.Fatalf("nothing matches %s", pattern)
		}
		return m
	}
	const asRoot = `sudo() { "$@"; }; `
	server.Sh(asRoot + find(`echo 'http_config.*\n.*`)[0] + "\n" + find(`ufw .*allow .*`)[0])
	link := find(`is then:\s+(\S+)/ui/#token=(\S+)`)
	request := "curl -sS -m 3 -H 'X-Consul-Token: " + link[2] + "' " + link[1]
	phone.Await(request + "/ui/ -f && " + request + "/v1/catalog/nodes | grep host-1")
	server.Sh(asRoot + find(`sudo berth acl token delete.*`)[0])
	phone.Await(request + "/v1/catalog/nodes | grep 'ACL not found'")
}
