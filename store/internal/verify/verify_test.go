package verify

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/internal/statetest"
	"berth/store/state"
)

func digestWith(t *testing.T, rows ...state.Record) stateDigest {
	d, err := digestOf(statetest.With(t, rows...))
	testutil.NoError(t, err)
	return d
}

// When this hash changes, servers of two versions would accuse each other: change membership.FeatureVerify.
func TestDigest_IsPinnedToItsFeature(t *testing.T) {
	var rows []state.Record
	for _, tc := range statetest.UserRows {
		rows = append(rows, tc.Row)
		if digestWith(t, tc.Row).sum() == digestWith(t).sum() {
			t.Errorf("the digest ignores %s", tc.Kind)
		}
	}
	testutil.Equal(t, membership.FeatureVerify+" "+digestWith(t, rows...).sum()[:16], "vfy1 9b1ca6a5eaaa04fb")
}

func TestCompareDigests(t *testing.T) {
	a := digestWith(t, state.Record{KV: &berth.KVEntry{Key: "k", Value: []byte("a")}})
	b := digestWith(t, state.Record{KV: &berth.KVEntry{Key: "k", Value: []byte("b")}})
	for want, digests := range map[string][]stateDigest{ // the last server leads; nil: no response
		"[[] [] []]":     {a, a, a},
		"[[keys] [] []]": {b, a, a},
		"[[] [] [keys]]": {a, a, b},
		"[[] [keys] []]": {nil, a, b},
	} {
		results := []berth.ServerVerification{{}, {}, {Leader: true}}
		if digests[0] == nil {
			results[0].Error = "down"
		}
		compareDigests(results, digests)
		testutil.Equal(t, fmt.Sprint([][]string{results[0].Differs, results[1].Differs, results[2].Differs}), want)
	}
}

func TestVerifier_AServerThatStaysUncomparedIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v Verifier
		round := []berth.ServerVerification{
			{ID: "1", Node: "stuck", Error: "no digest"}, {ID: "2", Node: "down", Error: errServerDown.Error()}, {ID: "3"},
		}
		errs := []error{rpc.ResponseError{Status: http.StatusServiceUnavailable}, errServerDown, nil}
		for range maxMisses {
			testutil.Equal(t, len(v.NotCompared()), 0)
			v.countMisses(round, errs)
			time.Sleep(verifyRetry)
		}
		testutil.Equal(t, len(v.NotCompared()), 1)
		testutil.Equal(t, strings.Contains(v.NotCompared()["stuck"].Why, "no digest"), true)
		round[0].Error, errs[0] = "", nil
		v.countMisses(round, errs)
		testutil.Equal(t, len(v.NotCompared()), 0)
	})
}
