package berth_test

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestUUID(t *testing.T) {
	id := berth.NewUUID()
	testutil.Equal(t, berth.IsUUID(id), true)
	testutil.Equal(t, id[14], byte('4'))
	testutil.Equal(t, id == berth.NewUUID(), false)
	for _, text := range []string{"", id[1:], id + "0", id[:8] + "0" + id[9:], "g" + id[1:]} {
		testutil.Equal(t, berth.IsUUID(text), false)
	}
}
