package choice

import (
	"strconv"
	"strings"

	"berth/internal/text/spelling"

	"berth"
)

// Key is a metadata key that affects the choice. The label SERVICE_<NAME> sets it.
type Key struct {
	Name string
	Want string // the valid values, for an error message
	// Parse returns the canonical form of a value, or "" for a wrong one.
	Parse func(value string) string
	// ForService is set if one instance's value applies to the whole service, so that all should agree.
	ForService bool
}

// Keys lists them all, except dns_hold, for which any value but true means false.
var Keys = []Key{
	{Name: berth.MetaDNSBackup, Want: "true or false", Parse: parseBool},
	{Name: berth.MetaDNSPrefer, Want: preferHost, Parse: parsePrefer, ForService: true},
	{Name: berth.MetaDNSLimit, Want: "a number from 1 to 65535", Parse: parseLimit, ForService: true},
}

// IsWrong reports whether value is a failed attempt at a valid one. An address, a host name or a list is none: with
// dns_backup=10.0.0.2 an instance has the key for a purpose of its own.
func (k Key) IsWrong(value string) bool {
	return value != "" && k.Parse(value) == "" && !strings.ContainsAny(strings.TrimSpace(value), ".:,/ ")
}

const preferHost = "host"

// parseBool takes what a label takes, because the registrator of an earlier release passes the value on as it is.
func parseBool(value string) string {
	if yes, ok := spelling.YesNo(value); ok {
		return strconv.FormatBool(yes)
	}
	return ""
}

func parsePrefer(value string) string {
	if strings.EqualFold(strings.TrimSpace(value), preferHost) {
		return preferHost
	}
	return ""
}

func parseLimit(value string) string {
	if n := limit(value); n > 0 {
		return strconv.Itoa(n)
	}
	return ""
}

func limit(value string) int {
	if value == "" { // the usual case, for which the error would be allocated
		return 0
	}
	n, err := strconv.ParseUint(strings.TrimSpace(value), 10, 16)
	if err != nil {
		return 0
	}
	return int(n)
}

// IsBackup reports whether an instance is returned only while no regular one is healthy.
func IsBackup(s *berth.ServiceInstance) bool { return parseBool(s.Meta[berth.MetaDNSBackup]) == "true" }

// Policy is what the instances' metadata say about their whole service.
type Policy struct {
	PreferHost bool
	Limit      int // of addresses in a response; 0: none
	NoHold     bool
}

// PolicyOf reads all instances, healthy or not, so that a failure does not change the policy.
func PolicyOf(entries ...*berth.HealthEntry) (p Policy) {
	for _, e := range entries {
		if e.Service == nil {
			continue
		}
		meta := e.Service.Meta
		own := Policy{PreferHost: parsePrefer(meta[berth.MetaDNSPrefer]) != "", Limit: limit(meta[berth.MetaDNSLimit])}
		if value := meta[berth.MetaDNSHold]; value != "" {
			hold, _ := spelling.YesNo(value) // a typing error holds nothing
			own.NoHold = !hold
		}
		p = p.Merge(own)
	}
	return p
}

// Merge settles a disagreement: one instance is enough to set something, and the smallest limit wins.
func (p Policy) Merge(other Policy) Policy {
	if p.Limit == 0 || other.Limit > 0 && other.Limit < p.Limit {
		p.Limit = other.Limit
	}
	p.PreferHost, p.NoHold = p.PreferHost || other.PreferHost, p.NoHold || other.NoHold
	return p
}

// Allows reports whether an instance in this state can be chosen at all.
func (p Policy) Allows(h Health) bool { return h < Held || h == Held && !p.NoHold }
