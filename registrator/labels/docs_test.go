package labels

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// Every key that a container may set is on the page about labels.
func TestLabelsPage_NamesEveryKey(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/labels.md")
	testutil.NoError(t, err)
	source, err := os.ReadFile("checks.go")
	testutil.NoError(t, err)
	keys := []string{"check_http_method", "check_https_method"}
	for w := range controlKeys {
		keys = append(keys, w)
	}
	for _, m := range regexp.MustCompile(`(?:get|isSet|count|duration)\("([a-z_]+)"|\{"([a-z_]+)", (?:cb\.|func)`).FindAllStringSubmatch(string(source), -1) {
		keys = append(keys, "check_"+m[1]+m[2])
	}
	for _, k := range keys {
		if _, control := controlKeys[k]; !control && !isAnyCheckKey(k) {
			t.Errorf("%s is not in checkKeys", k)
		}
	}
	if len(keys) < len(controlKeys)+20 {
		t.Fatalf("only %d keys were found", len(keys))
	}
	for _, k := range keys {
		if k := strings.ToUpper(k); !regexp.MustCompile("`" + k + "\\b").Match(page) {
			t.Errorf("docs/reference/labels.md does not name %s", k)
		}
	}
}

// Every reason that explain may give has advice, and is on the page about labels.
func TestReasons_AreAllExplained(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/labels.md")
	testutil.NoError(t, err)
	source, err := os.ReadFile("reasons.go")
	testutil.NoError(t, err)
	found := regexp.MustCompile(`(?m)^\t[Rr]eason\w+ += "([a-z0-9-]+)"`).FindAllStringSubmatch(string(source), -1)
	testutil.Equal(t, len(found), len(advices))
	for _, m := range found {
		a := advices[m[1]]
		if a.Title == "" || strings.HasSuffix(a.Title, ".") || !strings.HasSuffix(a.Remedy, ".") {
			t.Errorf("%s: %+v", m[1], a)
		}
		if !strings.Contains(string(page), "`"+m[1]+"`") {
			t.Errorf("docs/reference/labels.md does not name %s", m[1])
		}
	}
}
