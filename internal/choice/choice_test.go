package choice

import (
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// candidates reads a list such as "local backup, held".
func candidates(text string) (list []Candidate) {
	for words := range strings.SplitSeq(text, ",") {
		is := func(word string) bool { return slices.Contains(strings.Fields(words), word) }
		c := Candidate{Suspect: is("suspect"), Backup: is("backup"), Local: is("local"), ZeroWeight: is("zero"), Address: !is("srv")}
		c.Way.Blocked = is("blocked")
		for word, health := range map[string]Health{"failed": HostFailed, "held": Held, "down": Unhealthy} {
			if is(word) {
				c.Health = health
			}
		}
		if is("withheld") {
			c.Way.Withheld = berth.WithheldOverlay
		}
		if is("other") {
			c.Service = "other"
		}
		list = append(list, c)
	}
	return list
}

func TestChoose(t *testing.T) {
	for policy, cases := range map[Policy]map[string][]Verdict{
		{}: {
			"up, local":             {Chosen, Chosen},
			"up, backup":            {Chosen, StandsBy},
			"down, backup, backup":  {NotHealthy, Chosen, Chosen},
			"held, backup":          {LessHealthy, Chosen},
			"held, held backup":     {Chosen, StandsBy},
			"failed, backup":        {LessHealthy, Chosen},
			"failed, failed backup": {Chosen, StandsBy},
			"failed, up, backup":    {LessHealthy, Chosen, StandsBy},
			"failed, down":          {Chosen, NotHealthy},
			"failed, withheld":      {Chosen, Withheld},
			"withheld, backup":      {Withheld, StandsBy},
			"zero, backup":          {Chosen, StandsBy},
			"up, other backup":      {Chosen, Chosen},
			"zero, up":              {NoWeight, Chosen},
			"zero srv, srv":         {Chosen, Chosen},

			"suspect, up":            {Suspected, Chosen},
			"suspect, suspect":       {Chosen, Chosen},
			"suspect, backup":        {Chosen, StandsBy},
			"suspect, failed, held":  {Chosen, LessHealthy, LessHealthy},
			"suspect, zero":          {Chosen, NoWeight},
			"suspect, blocked":       {Chosen, Unreachable},
			"suspect, withheld":      {Chosen, Withheld},
			"suspect, other":         {Chosen, Chosen},
			"suspect, srv":           {Chosen, Chosen}, // the other has no address of this family
			"suspect backup, backup": {Chosen, Chosen},
		},
		{PreferHost: true}: {
			"local, up":                  {Chosen, OtherHost},
			"local down, up, up":         {NotHealthy, Chosen, Chosen},
			"local held, up":             {LessHealthy, Chosen},
			"local backup, up":           {StandsBy, Chosen},
			"local backup, backup, down": {Chosen, OtherHost, NotHealthy},
			"local blocked, up":          {Unreachable, Chosen},
			"local zero, up":             {NoWeight, Chosen},
			"local zero, zero":           {Chosen, OtherHost},
			"local zero srv, srv":        {Chosen, Chosen},
		},
		{NoHold: true}: {"held": {NotHealthy}},
	} {
		for text, want := range cases {
			if got := Choose(candidates(text), policy); !slices.Equal(got, want) {
				t.Errorf("%+v, %s: got %v, want %v", policy, text, got, want)
			}
		}
	}
}

func withMeta(key, value string) *berth.HealthEntry {
	return &berth.HealthEntry{Service: &berth.ServiceInstance{Meta: map[string]string{key: value}}}
}

func TestPolicyOf_OneInstanceIsEnoughAndWrongValuesDoNothing(t *testing.T) {
	wrong := []*berth.HealthEntry{withMeta("dns_prefer", "near"), withMeta("dns_limit", "-1"), withMeta("dns_limit", "70000")}
	testutil.Equal(t, PolicyOf(wrong...), Policy{})
	right := []*berth.HealthEntry{withMeta("dns_limit", "3"), withMeta("dns_limit", "2"), withMeta("dns_prefer", "Host")}
	testutil.Equal(t, PolicyOf(slices.Concat(right, wrong)...), Policy{PreferHost: true, Limit: 2})
}

// The registrator stores the canonical form, which must mean what the user wrote.
func FuzzKeys(f *testing.F) {
	for _, seed := range []string{"", " Yes", "HOST", "007", "65536", "+1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, key := range Keys {
			raw, canonical := withMeta(key.Name, value), withMeta(key.Name, key.Parse(value))
			testutil.Equal(t, PolicyOf(canonical), PolicyOf(raw))
			testutil.Equal(t, IsBackup(canonical.Service), IsBackup(raw.Service))
		}
	})
}
