package fence

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

func TestGate_RefusesWhatWasSentBeforeAReadOrAnElection(t *testing.T) {
	var elected signal.Broadcast
	gate, holder := &Gate{LeaderChanged: elected.Wait}, new(Holder)
	send := func() *http.Request {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		holder.Show(r)
		return r
	}
	deliver := func(r *http.Request) error {
		w := httptest.NewRecorder()
		gate.Refused(w, r, "a")
		return holder.Take(w.Result())
	}
	for _, meanwhile := range []func(){func() {}, func() { gate.Renew(httptest.NewRecorder(), "a") }, elected.Fire} {
		late := send()
		meanwhile()
		testutil.Equal(t, deliver(late), ErrRefused)
		gate.Renew(httptest.NewRecorder(), "b")
		testutil.NoError(t, deliver(send()))
	}
	testutil.NoError(t, deliver(httptest.NewRequest(http.MethodPost, "/", nil))) // as from 0.4.0
}
