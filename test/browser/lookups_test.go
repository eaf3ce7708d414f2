package browser

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// lookUp sends an A query and waits for the response. Go's resolver would refuse the odd names.
func (a *agent) lookUp(name string) {
	a.t.Helper()
	conn, err := net.Dial("udp", fmt.Sprint("127.0.0.1:", a.dns))
	testutil.NoError(a.t, err)
	defer func() { _ = conn.Close() }()
	query := []byte{0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0}
	for label := range strings.SplitSeq(name+".", ".") {
		query = append(append(query, byte(len(label))), label...)
	}
	_, err = conn.Write(append(query, 0, 1, 0, 1))
	testutil.NoError(a.t, err)
	_, err = conn.Read(make([]byte, 512))
	testutil.NoError(a.t, err)
}

func TestLookups_ServicePageShowsTheClients(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	startAgent(t, "host-2", "", fmt.Sprint("-retry-join=127.0.0.1:", a.lan),
		"-config=dns_config: {record_lookups: false}")
	a.put("/v1/catalog/register", map[string]any{
		"Node": "host-3", "Address": "192.0.2.3",
		"Service": map[string]any{"Service": "payment", "Port": 8080, "Tags": []string{"<b>blue"}},
	})
	for _, name := range []string{"payment", "<b>blue.payment.service.consul", "paymnt.short.consul"} {
		a.lookUp(name)
	}
	a.Await(func() error {
		if hosts, err := a.try("GET", "/v1/catalog/lookups", nil); !strings.Contains(hosts, `"off"`) {
			return fmt.Errorf("host-2 does not respond yet: %s %v", hosts, err)
		}
		return nil
	})
	p := newPage(t, a.url, "services/payment")
	p.until(`document.querySelectorAll(".lookups tbody tr").length === 3`) // not the page's own lookups
	p.until(`document.querySelector(".lookups").innerText.includes("<b>blue.payment")`)
	p.says("misspelt?")
	p.says("host-2: lookups are not recorded")
	p.says("Other clients may exist")
	p.size(1280, 1200)
	p.picture("lookups")
	p.size(375, 1700)
	p.until(`document.documentElement.scrollWidth <= innerWidth`)
	p.picture("lookups-phone")
}
