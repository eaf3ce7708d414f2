package policytext

import (
	"strings"
	"testing"

	"berth/internal/acl"
	"berth/internal/testkit/testutil"
)

func readable(p *acl.Policy, key string) bool {
	return acl.Compile([]*acl.Policy{p}, acl.Deny).Allows(acl.Key, acl.Read, key)
}

func TestDenyAfterAComment(t *testing.T) {
	const text = "key_prefix \"\" { policy = \"read\" }\n# but\nkey \"a\" { policy = \"deny\" }\n"
	testutil.AsSaved(t, text, func(t *testing.T, saved string) {
		storedEarlier, err := ParseStored("", saved)
		testutil.NoError(t, err)
		clean, _, err := Clean(saved)
		testutil.NoError(t, err)
		asOldReleases, _, err := acl.Parse("", clean)
		testutil.NoError(t, err)
		for _, p := range []*acl.Policy{storedEarlier, asOldReleases} {
			testutil.Equal(t, readable(p, "a"), false)
			testutil.Equal(t, readable(p, "b"), true)
		}
	})
}

func TestClean_KeepsCRLF(t *testing.T) {
	const text = "# a\r\nacl = \"read\"\r\n"
	clean, _, err := Clean(text)
	testutil.NoError(t, err)
	testutil.Equal(t, clean, text)
}

func TestClean_NamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"\racl = “read”":   "line 2 has the curly quote",
		"# a\rno rule = 1": "At 2:",
	} {
		if _, _, err := Clean(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestClean_HintsAtAnInvisibleSpace(t *testing.T) {
	_, hints, err := Clean("service \"db\u00a0\" { policy = \"deny\" }")
	testutil.NoError(t, err)
	testutil.Equal(t, hints, []string{`service "db\u00a0" has an invisible character`})
}

// An error would make every token with such a policy unusable after an upgrade.
func TestParseStored_ErrorBehindCR(t *testing.T) {
	p, err := ParseStored("", "key \"a\" { policy = \"read\" } # a\rno rule")
	testutil.NoError(t, err)
	testutil.Equal(t, readable(p, "a"), true)
}

// Consul 1.8.7 reads these spellings so.
func TestSpellingsOfConsul(t *testing.T) {
	for _, text := range []string{
		`key "a,}" { policy = "Write" }`,
		`key_prefix "" { policy = "List" } key "b" { policy = "DENY" } operator = "READ"`,
		`key "a,}" { policy = "read" } service "s" { policy = "Read" intentions = "Write" }`,
		"{\"key\": {\"a,}\": {\"policy\": \"read\",}, \r\n},\t}",
		`{"key": [{"\"\\": {"policy": "read"}}, {"a,}": [{"policy": "read"},]},]}`,
	} {
		clean, _, err := Clean(text)
		testutil.NoError(t, err)
		testutil.Equal(t, clean, text)
		p, err := ParseStored("", text)
		testutil.NoError(t, err)
		testutil.Equal(t, []bool{readable(p, "a,}"), readable(p, "b")}, []bool{true, false})
	}
	if _, _, err := Clean(`{"acl": "read",,}`); err == nil {
		t.Error("two commas are accepted")
	}
}

func TestParseStored_LastOfRepeatedArgumentsCounts(t *testing.T) {
	const text = `key "a" { policy = "deny" policy = "read" } operator = "write" operator = "read"`
	p, err := ParseStored("", text)
	testutil.NoError(t, err)
	testutil.Equal(t, readable(p, "a"), true)
	testutil.Equal(t, acl.Compile([]*acl.Policy{p}, acl.Deny).Allows(acl.Operator, acl.Write, ""), false)
	if _, _, err := Clean(text); err == nil {
		t.Error("new rules may repeat an argument")
	}
}
