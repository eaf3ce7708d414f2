package options

import (
	"strings"
	"testing"
)

func TestLoad_WarnsOfACheckThatCannotPass(t *testing.T) {
	for _, text := range []string{
		`service { name = "a" check { http = "health" interval = "1m" } }`,
		`check { name = "a" http = "localhost/health" interval = "1m" }`,
	} {
		if got := load(t, "-dev", "-hcl", text).Warnings; len(got) != 1 || !strings.Contains(got[0], "such as /health") {
			t.Errorf("%s: got the warnings %q", text, got)
		}
	}
}

func TestReadServices_ListsTheKeysOfASection(t *testing.T) {
	_, err := ReadServices([]string{write(t, "berth.yaml", "notify: {url: x}\n")})
	if err == nil || !strings.Contains(err.Error(), "notify.url; the keys there are webhook, ") {
		t.Error(err)
	}
}
