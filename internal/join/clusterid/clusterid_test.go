package clusterid

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// Survivors of different releases must compute the same ID, and read each other's.
func TestRecovered_KeepsItsFormat(t *testing.T) {
	const stored = "ORIGIN.1.1eb7c54d" // as 0.3.0 writes it
	testutil.Equal(t, Recovered("ORIGIN", []string{"b", "a"}, false, at(7)), stored)
	testutil.Equal(t, Origin(stored), "ORIGIN")
	testutil.Equal(t, Supersedes(stored, "ORIGIN"), true)
}

func at(index uint64) Point { return Point{index, time.Unix(1_800_000_000+int64(index), 0).UTC()} }

const first = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

func alone(id string, index uint64) string { return Recovered(id, []string{"a"}, false, at(index)) }

func restored(index uint64) string { return Restored(first, at(index), at(9000).Time, nil) }

func TestMarks_KeepTheirFormat(t *testing.T) {
	const stored = first + ".1800009001.ca978112.1-2s-tro8ys.2-5k-tro91k" // as 0.5.0 writes it
	testutil.Equal(t, alone(restored(100), 200), stored)
	testutil.Equal(t, Parted(stored, first), at(100))
}

func TestParted(t *testing.T) {
	once, backup := alone(first, 100), restored(50)
	twice, unmarked := alone(once, 200), first+".1.1eb7c54d"
	founded := func() string { return Restored(Successor(once), at(0), at(0).Time, nil) }
	for name, c := range map[string]struct {
		a, b string
		want Point
	}{
		"one recovery":                  {first, once, at(100)},
		"both halves":                   {once, alone(first, 90), at(90)},
		"the second recovery":           {once, twice, at(200)},
		"two recoveries ago":            {first, twice, at(100)},
		"the third recovery":            {twice, alone(twice, 300), at(300)},
		"more than the ID holds":        {first, alone(twice, 300), Point{}},
		"a backup":                      {first, backup, at(50)},
		"one backup twice":              {backup, restored(50), at(50)},
		"a backup from before":          {twice, backup, at(50)},
		"a backup of the recovered one": {once, Restored(once, at(150), at(9000).Time, nil), at(150)},
		"two backups ago":               {first, Restored(backup, at(150), at(9000).Time, nil), at(50)},
		"a recovery after a backup":     {backup, alone(backup, 400), at(400)},
		"by 0.4.0":                      {first, unmarked, Point{}},
		"after one by 0.4.0":            {unmarked, alone(unmarked, 70), at(70)},
		"beside one by 0.4.0":           {unmarked, once, Point{}},
		"only clients":                  {once, founded(), at(0)},
		"only clients, twice":           {founded(), founded(), at(0)},
	} {
		t.Run(name, func(t *testing.T) {
			testutil.Equal(t, Relate(c.a, c.b), Forked)
			testutil.Equal(t, []Point{Parted(c.a, c.b), Parted(c.b, c.a)}, []Point{c.want, c.want})
		})
	}
}

func TestCompare(t *testing.T) {
	own := History{first, 2, 10}
	for other, want := range map[History]Relation{
		own: Same, {first, 2, 9}: Ahead, {first, 3, 5}: Behind, {"", 2, 10}: Same,
		{alone(first, 5), 2, 10}: Forked, {Successor(""), 2, 10}: Unrelated,
	} {
		testutil.Equal(t, Compare(own, other), want)
	}
}

func TestRestored_SupersedesARecoveryUnderAWrongClock(t *testing.T) {
	ahead := Restored(first, at(1), at(1).Time.AddDate(1, 0, 0), nil)
	testutil.Equal(t, Supersedes(Restored(first, at(1), at(2).Time, []string{ahead}), ahead), true)
}

// IDs come from other hosts.
func FuzzParted(f *testing.F) {
	f.Add(alone(restored(100), 200), first+".-1..x_y.-")
	f.Fuzz(func(t *testing.T, a, b string) {
		testutil.Equal(t, Parted(a, b), Parted(b, a))
		testutil.Equal(t, Origin(alone(a, 1)), Origin(a))
	})
}
