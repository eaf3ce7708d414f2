package resolve

import (
	"fmt"
	"testing"

	"berth"
	"berth/dnsproxy/wire"
	"berth/internal/choice"
	"berth/internal/testkit/testutil"
)

func TestHostZones_DropZonesWithoutNames(t *testing.T) {
	var zones hostZones
	remote := func() map[string]string { return map[string]string{"app0.lan.": "app"} }
	has := func(name string) bool {
		packed, _ := wire.PackName(name)
		return (*zones.m.Load())[string(packed)]
	}
	for i := range 1000 {
		name := fmt.Sprintf("app%d.lan.", i)
		zones.changed([]berth.Change{{Host: name}}, func() View { return nil }, remote, choice.Rules{})
		testutil.Equal(t, has(name) && has("app0.lan."), true)
	}
	testutil.Equal(t, has("app1.lan."), false)
}
