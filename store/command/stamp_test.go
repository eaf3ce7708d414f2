package command

import (
	"reflect"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// A new kind of command with a time fails here until Stamp knows it.
func TestStamp_SetsTheTimeOfEveryKind(t *testing.T) {
	for kind := range 256 {
		c := newCommand(Type(kind))
		if c == nil || !reflect.ValueOf(c).Elem().FieldByName("Now").IsValid() {
			continue
		}
		if got := reflect.ValueOf(Stamp(c, 7)).Elem().FieldByName("Now").Int(); got != 7 {
			t.Errorf("%T has the time %d, want 7", c, got)
		}
		testutil.Equal(t, c, newCommand(Type(kind)))
	}
}

func TestStamp_MovesTheSendersOtherTimes(t *testing.T) {
	const now, lasts = int64(1000 * time.Hour), int64(30 * time.Minute)
	for _, tc := range []struct{ off, left time.Duration }{
		{24 * time.Hour, 0}, {-120 * time.Second, 0}, {-time.Second, -time.Second},
	} {
		sent := now + int64(tc.off)
		r := &berth.Registration{
			Check: &berth.Check{Until: sent + lasts}, Checks: []*berth.Check{{}, nil, {Until: sent + lasts}},
		}
		got := Stamp(&Catalog{Now: sent, Ops: []berth.CatalogOp{{}, {Register: r}}}, now).(*Catalog).Ops[1].Register
		want := now + lasts + int64(tc.left)
		testutil.Equal(t, []int64{got.Check.Until, got.Checks[0].Until, got.Checks[2].Until}, []int64{want, 0, want})
		testutil.Equal(t, []int64{r.Check.Until, r.Checks[2].Until}, []int64{sent + lasts, sent + lasts})

		uses := []berth.ACLUse{{First: sent/1e9 - 5, Last: sent / 1e9}}
		last := (now + int64(tc.left)) / 1e9
		stamped := Stamp(&ACL{Now: sent, Uses: uses}, now).(*ACL)
		testutil.Equal(t, stamped.Uses, []berth.ACLUse{{First: last - 5, Last: last}})
	}
}
