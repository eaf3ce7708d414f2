package duration

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for text, hours := range map[string]time.Duration{
		"0": 0, "1d": 24, "2w": 336, "1d12h": 36, "1.5d": 36, "-1w1d": -192,
	} {
		if got, err := Parse(text); err != nil || got != hours*time.Hour {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "d", "1", "1day", "1.2.3d", "1d-1h", "1e3d", "99999999w"} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q is taken as %v", text, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("1h30m")
	f.Add("1w.5d")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		if want, refused := time.ParseDuration(text); refused == nil && (err != nil || got != want) {
			t.Errorf("got %v, %v; Go reads %v", got, err, want)
		}
	})
}
