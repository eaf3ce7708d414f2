package choice

import (
	"testing"

	"berth"
)

// A definition passes its metadata on as it is written.
func TestPolicyOf_SpellingsOfTheHold(t *testing.T) {
	for value, holds := range map[string]bool{
		"": true, "true": true, "True": true, "t": true, "1": true, "yes": true, "On": true,
		"false": false, "no": false, "OFF": false, "0": false, "flase": false,
	} {
		entry := &berth.HealthEntry{Service: &berth.ServiceInstance{Meta: map[string]string{berth.MetaDNSHold: value}}}
		if PolicyOf(entry).NoHold == holds {
			t.Errorf("dns_hold: %q is read as %v", value, !holds)
		}
	}
}
