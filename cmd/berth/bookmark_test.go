package main

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

var bookmarkOutput = regexp.MustCompile(`(?s)/ui/#token=(\S+).*sudo berth (acl token delete [^\n]+)`)

// checkBookmark needs hosts of a secondary datacenter.
func checkBookmark(t *testing.T, server, onClient rootHost) {
	onClient.root("ui -bookmark phone", 1, "run it on a server")
	printed := bookmarkOutput.FindStringSubmatch(server.root("ui -bookmark phone", 0, "open_to: [lan]"))
	phone := &liveAgent{t: t, addr: onClient.addr, token: printed[1]}
	phone.soonSays("catalog services", 0, "web")
	phone.soonSays("catalog services -datacenter dc1", 0, "web")
	checkOnlyReads(t, phone)
	server.root(printed[2], 0, "")
	phone.soonSays("catalog services", 1, "ACL not found")
}

func checkOnlyReads(t *testing.T, phone *liveAgent) {
	t.Helper()
	for _, command := range []string{
		"kv get color", "kv put color red", "acl token list", "keyring -list", "event -name x", "reload",
		"services register -name x", "maint -enable", "ui -bookmark again", "snapshot save " + t.TempDir() + "/s",
	} {
		testutil.NoError(t, phone.says(command, 1, "lacks permission"))
	}
}

func TestBookmark_WhereACLsAllowByDefault(t *testing.T) {
	t.Parallel()
	a := startLiveWith(t, rootSecret, "-dev", "-config",
		"acl: {enabled: true, default_policy: allow, tokens: {initial_management: "+rootSecret+"}}")
	a.soonSays("ui -bookmark first", 0, "can make changes")
	_, secret, _ := strings.Cut(strings.TrimSpace(a.want("ui", "-bookmark", "second", "-for", "52w")), "#token=")
	checkOnlyReads(t, &liveAgent{t: t, addr: a.addr, token: secret})
	testutil.NoError(t, a.says("ui -bookmark second", 0, "no longer works"))
	(&liveAgent{t: t, addr: a.addr, token: secret}).soonSays("catalog services", 1, "ACL not found")
	testutil.NoError(t, a.says("acl token list", 0, "Bookmark: first"))

	a.want("acl", "policy", "update", "-name", "ui-bookmark", "-rules", `operator = "write"`)
	testutil.NoError(t, a.says("ui -bookmark third", 1, "was edited"))
}

func TestBookmark_WithoutACLs(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	testutil.Equal(t, a.want("ui", "-bookmark", "phone"), "http://"+a.addr+"/ui/\n")
	testutil.NoError(t, a.says("ui -bookmark phone", 0, "can make changes"))
	for command, remedy := range map[string]string{
		"ui -for 4w":             "add -bookmark NAME",
		"ui -bookmark=":          "needs a name",
		"ui -bookmark -for 4w":   "needs a name",
		"ui -bookmark a -write":  "is read-only",
		"ui -bookmark a -for 0s": "at least 1m",
	} {
		testutil.NoError(t, a.says(command, 1, remedy))
	}
}
