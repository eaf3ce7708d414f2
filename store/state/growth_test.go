package state_test

import (
	"fmt"
	"runtime"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func allocatedBytes(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// A write to a large service must not copy the list of the changes that nobody has read yet.
func TestTx_UnreadChangesCostTheSameEach(t *testing.T) {
	const instances, changes = 2000, 100
	instance := func(i, port int) berth.CatalogOp {
		return berth.CatalogOp{Register: &berth.Registration{
			Node: "n", Address: "10.0.0.1", Service: &berth.ServiceInstance{ID: fmt.Sprint(i), Name: "big", Port: port},
		}}
	}
	b := newBox(t)
	writeAtOnce := func(from, to, port int) {
		var ops []berth.CatalogOp
		for i := from; i < to; i++ {
			ops = append(ops, instance(i, port))
		}
		b.ops(ops...)
	}
	writeEach := func(from int) uint64 {
		return allocatedBytes(func() {
			for i := range changes {
				b.ops(instance(from+i, 2))
			}
		})
	}
	writeAtOnce(0, instances, 1)
	b.read().Service(nil, "big")
	early := writeEach(0)
	writeAtOnce(changes, 800, 2)
	if late := writeEach(800); late > 2*early {
		t.Errorf("%d changes take %d bytes at first, and %d after 800 others", changes, early, late)
	}
	_, entries := b.read().Service(nil, "big")
	byPort := map[int]int{}
	for _, e := range entries {
		byPort[e.Service.Port]++
	}
	testutil.Equal(t, byPort, map[int]int{2: 900, 1: instances - 900})
}

// Policies and roles are found by their present name only, also the built-in ones.
func TestTx_ACL_NamesFollowRenames(t *testing.T) {
	b := newBox(t)
	b.mustACL(berth.ACLCreate, berth.ACLPolicy{ID: aclID(1, 1), Name: "old"})
	b.mustACL(berth.ACLCreate, berth.ACLRole{ID: aclID(2, 1), Name: "old"})
	b.mustACL(berth.ACLUpdate, berth.ACLPolicy{ID: aclID(1, 1), Name: "New"})
	b.mustACL(berth.ACLUpdate, berth.ACLRole{ID: aclID(2, 1), Name: "New"})
	b.mustACL(berth.ACLUpdate, berth.ACLPolicy{ID: berth.ACLManagementID, Name: "root"})
	b.mustACL(berth.ACLCreate, berth.ACLPolicy{ID: aclID(1, 2), Name: "old"})
	b.mustACL(berth.ACLCreate, berth.ACLPolicy{ID: aclID(1, 3), Name: berth.ACLManagementName})

	token := berth.ACLToken{AccessorID: aclID(3, 1), SecretID: aclID(4, 1), Roles: link("old")}
	_, err := b.acl(berth.ACLCreate, token)
	b.wantErr(err, `No such ACL role with name "old"`)
	token.Roles = link("new\x00") // the key in the index goes on with the first byte of the ID
	_, err = b.acl(berth.ACLCreate, token)
	b.wantErr(err, `No such ACL role with name "new\x00"`)

	token.Roles = link("NEW")
	token.Grants.Policies = link("new", "old", "root", berth.ACLManagementName, berth.ACLReadOnlyName, "NEW")
	stored := b.mustACL(berth.ACLCreate, token).Token
	var ids []string
	for _, l := range append(stored.Grants.Policies, stored.Roles...) {
		ids = append(ids, l.ID)
	}
	testutil.Equal(t, ids, []string{aclID(1, 1), aclID(1, 2), berth.ACLManagementID, aclID(1, 3), berth.ACLReadOnlyID, aclID(2, 1)})
}
