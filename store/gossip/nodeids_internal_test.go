package gossip

import (
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"berth/internal/testkit/testutil"
)

func TestCheckID_ReadsAllMembersOnlyForAContestedID(t *testing.T) {
	p := runPool(t, "agent")
	other := runPool(t, "other", func(c *Config) { c.Tags = map[string]string{"id": "1"} })
	_, err := p.Join(t.Context(), []string{other.Address()})
	testutil.NoError(t, err)
	check := func(name, id string) error {
		return merge{p}.checkID(&memberlist.Node{Name: name, Addr: net.IPv4(10, 0, 0, 1)}, id)
	}

	if err := check("clone", "1"); err == nil || !strings.Contains(err.Error(), `member "other"`) {
		t.Errorf("the ID of a living member: %v", err)
	}
	testutil.NoError(t, check("never admitted", "2"))
	testutil.NoError(t, check("renamed", "2"))

	known := &memberlist.Node{Name: "other"}
	// The count is of the whole process, so the runs must outnumber what the two pools allocate meanwhile.
	copies := testing.AllocsPerRun(20_000, func() { err = merge{p}.checkID(known, "1") })
	testutil.NoError(t, err)
	testutil.Equal(t, copies, 0.0)
}
