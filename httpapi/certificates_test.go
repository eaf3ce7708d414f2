package httpapi_test

import (
	"context"
	"net/http/httptest"
	"testing"

	"berth"
	"berth/internal/acl"
	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
)

// fakeCertificates knows no token, so a 403 shows that it was asked.
type fakeCertificates struct{}

func (fakeCertificates) Status() hostcert.Status                           { return hostcert.Status{} }
func (f fakeCertificates) Enable(context.Context) (hostcert.Status, error) { return f.Status(), nil }
func (fakeCertificates) Rotate(context.Context) error                      { return nil }

func (fakeCertificates) RightsOfHash(context.Context, string) (*acl.Rights, error) {
	return nil, berth.ErrACLNotFound
}

func TestTokenHash_CountsOnlyFromAServer(t *testing.T) {
	h := newHarness(t, everything)
	h.want("GET", "/v1/agent/self", "", 200, "", "X-Berth-Token-Hash", "00", "X-Berth-Target", "n")
	r, w := httptest.NewRequestWithContext(t.Context(), "GET", "/v1/agent/self", nil), httptest.NewRecorder()
	r.Header.Set("X-Berth-Token-Hash", "00")
	r.Header.Set("X-Berth-Target", "n")
	h.srv.InternalHandler().ServeHTTP(w, r)
	testutil.Equal(t, w.Code, 403)
}
