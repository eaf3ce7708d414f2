package httpapi_test

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

var update = flag.Bool("update", false, "write docs/reference/http-api.md")

func TestReference_IsCurrent(t *testing.T) {
	want := httpapi.Reference()
	testutil.Generated(t, "../docs/reference/http-api.md", want, *update)
	if strings.Contains(want, "%!") {
		t.Error("the page has an error of package fmt")
	}
	for _, r := range httpapi.Endpoints() {
		row := "`" + r.Path + "`[^|\n]* \\| " + strings.ReplaceAll(r.Methods, ",", ", ") + " \\|"
		if !regexp.MustCompile(row).MatchString(want) {
			t.Errorf("%s %s is missing", r.Methods, r.Path)
		}
	}
}

// What the page says about each endpoint's status is what a client sees.
func TestReference_StatusesAreTrue(t *testing.T) {
	h := newHarness(t)
	var rows [][2]string // a path, and the cells after it
	line := regexp.MustCompile("(?m)^\\| (`/v1/[^|]*) \\| (.*) \\|$")
	for _, m := range line.FindAllStringSubmatch(httpapi.Reference(), -1) {
		for path := range strings.SplitSeq(m[1], ", ") {
			rows = append(rows, [2]string{strings.Trim(path, "`"), m[2]})
		}
	}
	if len(rows) < 100 {
		t.Fatalf("only %d rows", len(rows))
	}
	for _, row := range rows {
		path, cells := row[0], strings.Split(row[1], " | ")
		w := h.do("OPTIONS", path, "")
		switch in := len(cells) == 3; {
		case in && w.Code != 200:
			t.Errorf("OPTIONS %s: %d", path, w.Code)
		case !in && w.Code != 404:
			t.Errorf("OPTIONS %s: %d, the page says that it is not there", path, w.Code)
		case in && strings.HasPrefix(path, "/v1/acl/") && path != "/v1/acl/status":
			if strings.HasSuffix(path, "/") {
				path += "x"
			}
			for method := range strings.SplitSeq(cells[0], ",") {
				h.want(strings.TrimSpace(method), path, "", 401, "ACL support disabled")
			}
		}
	}
}
