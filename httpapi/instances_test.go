package httpapi_test

import (
	"encoding/json"
	"testing"

	"berth/internal/testkit/testutil"
)

// One answer says of each instance how it is, since when, and what the checks say that do not pass.
func TestCatalogInstances(t *testing.T) {
	h := newHarness(t)
	h.want("PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.9","Service":{"Service":"web","ID":"w1","Port":80,"Tags":["a"],"Meta":{"version":"v2"}},
		"Checks":[{"CheckID":"disk","Name":"disk","ServiceID":"w1","Status":"warning","Output":"91 % full"},{"CheckID":"http","Name":"http","ServiceID":"w1","Status":"critical","Output":"503"},
		{"CheckID":"fine","Name":"fine","ServiceID":"w1","Status":"passing"}]}`, 200, "true")
	h.want("PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.9","Service":{"Service":"db","Port":5432},
		"Checks":[{"CheckID":"_service_maintenance:db","Name":"m","ServiceID":"db","Status":"critical","Notes":"upgrade"}]}`, 200, "true")
	var got struct {
		Whole bool
		Nodes []struct {
			Node, Status string
			Server       bool
			Instances    []struct {
				Service, Address, Status, Version, Source string
				Checks                                    []struct{ Name, Status, Output, Notes string }
			}
		}
	}
	testutil.NoError(t, json.Unmarshal(h.want("GET", "/v1/catalog/instances?stale", "", 200, "").Body.Bytes(), &got))
	if !got.Whole || len(got.Nodes) != 2 || !got.Nodes[1].Server || len(got.Nodes[1].Instances) != 0 {
		t.Fatalf("%+v", got)
	}
	ext := got.Nodes[0]
	db, web := ext.Instances[0], ext.Instances[1]
	testutil.Equal(t, ext.Status, "")
	testutil.Equal(t, web.Address+" "+web.Status+" "+web.Version+" "+web.Source, "10.0.0.9:80 critical v2 api")
	if len(web.Checks) != 2 || web.Checks[0].Output != "503" || web.Checks[1].Status != "warning" {
		t.Errorf("checks of web: %+v", web.Checks)
	}
	if db.Status != "maintenance" || db.Checks[0].Notes != "upgrade" {
		t.Errorf("db: %+v", db)
	}
}
