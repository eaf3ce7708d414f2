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
	testutil.Equal(t, d, Domain{"example.com", true})
	testutil.Equal(t, d.Query().Service, q.Service)

	q.ID = berth.NewUUID() // as for any query that a user has made
	testutil.Equal(t, setting.Domain.Is(&q), false)
}
