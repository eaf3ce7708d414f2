package main

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestDomain_Command(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	for _, bad := range []string{"*.example.com", "https://example.com", "10.0.0.1", "a..com", "."} {
		testutil.NoError(t, a.says("domain add "+bad, 1, "write it like example.com"))
	}
	testutil.NoError(t, a.says("domain add apps.consul", 1, "choose another domain"))
	testutil.NoError(t, a.says("domain add a.com b.com", 1, "name one domain"))
	for _, step := range [][2]string{
		{"add Example.COM.", "example.com come from SERVICE_HOSTS"},
		{"add example.com -proxy-labels", "from proxy labels"},
		{"add example.com", "from proxy labels"},
		{"add example.org", "from SERVICE_HOSTS"},
		{"list", "example.com proxy labels and SERVICE_HOSTS example.org SERVICE_HOSTS"},
		{"add -proxy-labels=false example.com", "from SERVICE_HOSTS"},
		{"remove example.com", "Removed"},
		{"remove example.com", "has not been added"},
		{"list", "Names from example.org"},
	} {
		testutil.NoError(t, a.says("domain "+step[0], 0, step[1]))
	}
	var queries []berth.PreparedQuery
	testutil.NoError(t, a.client().Get(t.Context(), "/v1/query", nil, &queries))
	testutil.Equal(t, len(queries), 0)
}

func TestDomain_ProofIsOnUntilItIsTurnedOff(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	testutil.NoError(t, a.says("domain add -proof=false example.com", 1, "add -proxy-labels"))
	for _, step := range []struct {
		flags string
		proof bool
	}{
		{"-proxy-labels", true}, {"", true}, {"-proof=false", false}, {"-proxy-labels", false}, {"-proof", true},
		{"-proxy-labels=false", false}, {"-proxy-labels -proof=false", false}, {"-proxy-labels=false", false}, {"-proxy-labels", true},
	} {
		testutil.NoError(t, a.says("domain add example.com "+step.flags, 0, "Names below"))
		if out := a.run("domain", "list", "-format", "json").stdout; strings.Contains(out, `"Proof": true`) != step.proof {
			t.Errorf("after %q: %s", step.flags, out)
		}
	}
}

func TestDomain_ALeaderWithoutProof(t *testing.T) {
	t.Parallel()
	const route = "PUT /v1/domain/example.com"
	a := newFakeAgent(t, map[string]string{route: `{"Name":"example.com","ProxyLabels":true}`})
	r := a.ask(t, "domain", "add", "-proxy-labels", "example.com")
	r.mustSay(t, 0, "without proof", "0.6.0 or later, `berth domain add -proof example.com`")
	testutil.Equal(t, strings.Contains(r.stdout, "proof"), false)

	a = newFakeAgent(t, map[string]string{route: `400|Request decode failed: json: unknown field "Proof"`})
	a.ask(t, "domain", "add", "-proof", "example.com").mustSay(t, 1, "too old for -proof", "nothing has changed")
}
