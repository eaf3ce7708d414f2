package domains

import (
	"encoding/json"
	"os"
	"testing"

	"berth"
	"berth/internal/setting"
	"berth/internal/testkit/testutil"
)

func TestStored_Version1(t *testing.T) {
	data, err := os.ReadFile("testdata/domain-1.json")
	testutil.NoError(t, err)
	var q berth.PreparedQuery
	testutil.NoError(t, json.Unmarshal(data, &q))
	d := FromQuery(&q)
	testutil.Equal(t, setting.Domain.Is(&q), true)
	testutil.Equal(t, d, Domain{Name: "example.com", ProxyLabels: true})
	testutil.Equal(t, d.Query().Service, q.Service)

	q.ID = berth.NewUUID() // as for any query that a user has made
	testutil.Equal(t, setting.Domain.Is(&q), false)
}

func TestStored_WithProof(t *testing.T) {
	data, err := os.ReadFile("testdata/domain-1-proof.json")
	testutil.NoError(t, err)
	var q berth.PreparedQuery
	testutil.NoError(t, json.Unmarshal(data, &q))
	testutil.Equal(t, FromQuery(&q), Domain{Name: "example.com", ProxyLabels: true, Proof: true})
	testutil.Equal(t, FromQuery(&q).Query().Service, q.Service)
}

func TestNeedsProof_TheLongestDomainDecides(t *testing.T) {
	list := []Domain{{"old.example.com", true, false}, {"example.com", true, true}, {"own.example.com", false, false}}
	for host, want := range map[string]bool{"a.example.com": true, "a.old.example.com": false, "a.own.example.com": true} {
		if NeedsProof(list, host) != want {
			t.Errorf("%s: want %v", host, want)
		}
	}
}
