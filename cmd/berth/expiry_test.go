package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func TestLive_Doctor_WarnsOfACertificateUntilItIsRenewed(t *testing.T) {
	t.Parallel()
	authority, end := testutil.NewAuthority(t), time.Now().Add(10*24*time.Hour)
	cert, key := authority.IssueUntil(t, "web", end)
	a := startLive(t, "-config", fmt.Sprintf("{tls: {https: {cert_file: %q, key_file: %q}}}", cert, key))
	p := a.awaitProblems(problems.KindTLSExpiry)[0]
	a.run("doctor").mustSay(t, hasProblems, "WARNING", cert, end.UTC().Format(time.DateOnly), "berth reload")
	series := fmt.Sprintf(`berth_tls_expiry_timestamp_seconds{option="tls.https.cert_file"} %g`, float64(end.Unix()))
	testutil.Equal(t, strings.Contains(a.get("/v1/agent/metrics?format=prometheus"), series), true)

	a.run("health").mustSay(t, 0, "expires soon")
	a.want("doctor", "-dismiss", p.ID)
	testutil.Equal(t, strings.Contains(a.get("/v1/status/health"), "expires"), false)
	a.want("doctor", "-undismiss", p.ID)
	a.awaitProblems(problems.KindTLSExpiry)

	authority.Issue(t, "web")
	a.want("reload")
	a.awaitProblems()
}
