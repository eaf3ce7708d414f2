package acl

import (
	"strings"
	"testing"

	"berth/internal/testutil"
)

func TestRulesAsSaved(t *testing.T) {
	const want = "key_prefix \"\" { policy = \"read\" }\nkey \"a\" { policy = \"deny\" }"
	text := strings.Replace(want, "\n", "\n# but\n", 1) + "\n"
	testutil.AsSaved(t, text, func(t *testing.T, saved string) {
		testutil.Equal(t, written(policy(t, "stored earlier", saved)), want)

		clean, err := Clean(saved)
		testutil.NoError(t, err)
		asOldReleases, _, err := parse("", clean)
		testutil.NoError(t, err)
		testutil.Equal(t, written(asOldReleases), want)
	})
}

func TestClean_KeepsCRLF(t *testing.T) {
	const text = "# a\r\nacl = \"read\"\r\n"
	clean, err := Clean(text)
	testutil.NoError(t, err)
	testutil.Equal(t, clean, text)
}

func TestClean_NamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"\racl = “read”":   "line 2 has the curly quote",
		"# a\rno rule = 1": "At 2:",
	} {
		if _, err := Clean(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// An error would make every token with such a policy unusable after an upgrade.
func TestParse_StoredWithAnErrorBehindCR(t *testing.T) {
	testutil.Equal(t, written(policy(t, "", "acl = \"read\" # a\rno rule")), `acl = "read"`)
}

func TestParse_HintsAtAnInvisibleSpace(t *testing.T) {
	_, hints, err := Parse("", "service \"db\u00a0\" { policy = \"deny\" }")
	testutil.NoError(t, err)
	testutil.Equal(t, hints, []string{`service "db\u00a0" has a no-break or zero-width space`})
}
