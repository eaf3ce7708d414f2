package domains

import (
	"strings"
	"testing"
)

func TestSuffixWarning(t *testing.T) {
	for name := range strings.FieldsSeq("com dev co.uk duckdns.org github.io ck co.ck za compute.amazonaws.com xn--p1ai") {
		if got := SuffixWarning(name); !strings.Contains(got, "`berth domain remove "+name+"`") {
			t.Errorf("%s: got %q", name, got)
		}
	}
	for _, name := range append(strings.Fields("example.com shop.co.uk me.duckdns.org www.ck homelab a.lan a.home.arpa"), Shared...) {
		if got := SuffixWarning(name); got != "" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
