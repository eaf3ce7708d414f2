package main

import (
	"strings"
	"testing"
)

// report has the form of govulncheck's output, and made-up advisories. The code reaches only the first two.
const report = `{"config": {"protocol_version": "v1.0.0", "scan_level": "symbol"}}
{"progress": {"message": "Checking the code against the vulnerabilities..."}}
{"osv": {"id": "GO-0000-0001", "summary": "One"}}
{"osv": {"id": "GO-0000-0002", "summary": "Two"}}
{"osv": {"id": "GO-0000-0003", "summary": "Three"}}
{"finding": {"osv": "GO-0000-0001", "trace": [{"module": "a", "version": "v1.0.0", "function": "F"}]}}
{"finding": {"osv": "GO-0000-0002", "fixed_version": "v2.1.0", "trace": [{"module": "b", "version": "v2.0.0", "function": "G"}]}}
{"finding": {"osv": "GO-0000-0003", "trace": [{"module": "c", "version": "v3.0.0", "package": "c/d"}]}}
`

func TestCheck(t *testing.T) {
	const both = "# A comment.\n\nGO-0000-0001 It is the daemon's.\nGO-0000-0002 So is this.\n"
	for _, c := range []struct {
		name, list, report, says, fails string
	}{
		{"all are listed", both, report, "GO-0000-0001 is excepted: It is the daemon's.\n", ""},
		{"one is not", "GO-0000-0001 Why.", report, "GO-0000-0002 is reached: Two (b v2.0.0), fixed in v2.1.0\n", "upgrade"},
		{"a stale exception", both + "GO-0000-0003 Why.", report, "GO-0000-0003 no longer matches", ""},
		{"no reason", both + "GO-0000-0003 \n", report, "", "then the reason"},
		{"an empty report", both, "", "", "no scan of symbols"},
		{"a scan of modules", both, strings.Replace(report, "symbol", "module", 1), "", "no scan of symbols"},
		{"a truncated report", both, report[:len(report)-10], "", "read the report"},
	} {
		t.Run(c.name, func(t *testing.T) {
			summary, err := check(c.list, strings.NewReader(c.report))
			if !strings.Contains(summary, c.says) {
				t.Errorf("the summary lacks %q:\n%s", c.says, summary)
			}
			if (err != nil) != (c.fails != "") || err != nil && !strings.Contains(err.Error(), c.fails) {
				t.Errorf("the error is %v, want %q", err, c.fails)
			}
		})
	}
}
