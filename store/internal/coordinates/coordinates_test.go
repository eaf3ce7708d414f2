package coordinates

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestBatch_WaitsTheLongerTheLessDistancesHaveChanged(t *testing.T) {
	const never = 3 * time.Hour
	at := func(ms float64) *berth.Coordinate { return &berth.Coordinate{Vec: []float64{ms / 1000}} }
	stored := map[string]*berth.Coordinate{"a": at(0), "b": at(9)}
	for name, tc := range map[string]struct {
		now   map[string]float64
		byAPI bool
		want  time.Duration
	}{
		"common drift": {now: map[string]float64{"a": 500, "b": 509}, want: never},
		"alone":        {now: map[string]float64{"a": 500}, want: never},
		"a tenth more": {now: map[string]float64{"a": 0, "b": 10}, want: 100 * time.Minute},
		"half":         {now: map[string]float64{"a": 0, "b": 4}, want: 10 * time.Minute},
		"elevenfold":   {now: map[string]float64{"a": 0, "b": 109}, want: time.Minute},
		"a new node":   {now: map[string]float64{"a": 0, "c": 1}},
		"by the API":   {now: map[string]float64{"a": 0.001}, byAPI: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := NewBatch()
				time.Sleep(time.Hour) // which does not count, since nothing was wrong
				testutil.Equal(t, len(b.TakeDue(nil)), 0)
				began := time.Now()
				for node, ms := range tc.now {
					b.Add(Update{berth.NodeCoordinate{Node: node, Coord: at(ms)}, !tc.byAPI})
				}
				for ; time.Since(began) < never; time.Sleep(time.Second) {
					if due := b.TakeDue(func(node string) *berth.Coordinate { return stored[node] }); due != nil {
						testutil.Equal(t, len(due), len(tc.now))
						break
					}
				}
				testutil.Equal(t, time.Since(began).Round(time.Minute), tc.want)
			})
		})
	}
}

func TestBatch_FollowsANewNodeWhileItConverges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, now := NewBatch(), &berth.Coordinate{Vec: []float64{1}}
		var stored *berth.Coordinate
		for _, want := range []int{1, 1, 1, 0, 0} {
			b.Add(Update{berth.NodeCoordinate{Node: "a", Coord: now}, true})
			testutil.Equal(t, len(b.TakeDue(func(string) *berth.Coordinate { return stored })), want)
			stored = now
			time.Sleep(converging / 3)
		}
	})
}

func TestBatch_RefinesOnlyALargeChange(t *testing.T) {
	for name, tc := range map[string]struct {
		halfway, final float64 // ms; the round trip was 1 ms
		want           []float64
	}{
		"large":          {halfway: 50, final: 80, want: []float64{50, 80}},
		"a LAN's jitter": {halfway: 4, final: 4.1, want: []float64{4}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				at := func(ms float64) *berth.Coordinate { return &berth.Coordinate{Vec: []float64{ms / 1000}} }
				stored := map[string]*berth.Coordinate{"a": at(0), "b": at(1)}
				b, measured := NewBatch(), tc.halfway
				var written []float64
				for began := time.Now(); time.Since(began) < 10*time.Minute; time.Sleep(5 * time.Second) {
					b.Add(Update{berth.NodeCoordinate{Node: "a", Coord: at(0)}, true})
					b.Add(Update{berth.NodeCoordinate{Node: "b", Coord: at(measured)}, true})
					if due := b.TakeDue(func(node string) *berth.Coordinate { return stored[node] }); due != nil {
						written = append(written, measured)
						stored["b"], measured = at(measured), tc.final
					}
				}
				testutil.Equal(t, written, tc.want)
			})
		})
	}
}
