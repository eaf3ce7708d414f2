package state_test

import (
	"testing"

	"berth"
)

// strings.EqualFold takes ſ for s, but the keys of the tables do not.
func TestTx_Catalog_CheckOfALookalikeService(t *testing.T) {
	b := newBox(t)
	err := b.tryRegister(&berth.Registration{
		Node: "n", Address: "10.0.0.1",
		Service: &berth.ServiceInstance{ID: "ſhop", Name: "shop"},
		Check:   &berth.Check{CheckID: "alive", ServiceID: "shop"},
	})
	b.wantErr(err, "Unknown service ID 'shop' for check ID 'alive'")
}
