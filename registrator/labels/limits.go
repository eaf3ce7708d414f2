package labels

import (
	"fmt"
	"slices"
	"sort"
	"strconv"

	"berth"
	"berth/registrator/internal/secrets"
)

// Limits on what one container may ask for: the instances of all containers go to the catalog in common writes.
const (
	maxPorts      = 4096
	maxDefsBytes  = 1 << 20 // of all its definitions
	maxChecks     = 128
	tooMuchDetail = "the container asks for more than 1 MiB of definitions; give it fewer ports, tags or metadata"
)

const tooManyChecks = "a container may have 128 checks in all; those of its further ports are left out"

// limitPorts shortens a list of ports that is too long. Published ports are the last to go.
func (b *builder) limitPorts(ports []Port) []Port {
	if len(ports) <= maxPorts {
		return ports
	}
	sort.SliceStable(ports, func(i, j int) bool { return len(b.bindings(ports[i])) > 0 && len(b.bindings(ports[j])) == 0 })
	b.keys.note("of " + strconv.Itoa(len(ports)) + " ports only " + strconv.Itoa(maxPorts) + " are looked at")
	ports = ports[:maxPorts]
	slices.SortFunc(ports, Port.compare)
	return ports
}

// exceedsLimit adds the size of def to that of the container's other definitions, and reports whether the sum is too large.
func (b *builder) exceedsLimit(def *berth.ServiceDefinition) bool {
	n := len(def.ID) + len(def.Name)
	for _, t := range def.Tags {
		n += len(t)
	}
	for k, v := range def.Meta {
		n += len(k) + len(v)
	}
	for _, c := range def.Checks {
		n += len(c.ID) + len(c.Name) + len(c.Notes)
	}
	b.bytes += n
	b.full = b.bytes > maxDefsBytes
	return b.full
}

// Which settings are kept first when a container has too many.
const (
	keepContainerKey = iota // steers all ports
	keepPortName
	keepPortKey
	keepMetadata
	keepLongTags // they could displace all others
)

func (s *setting) decidesName() bool { return s.field == "name" || s.field == "ignore" }

func (s *setting) keepOrder() int {
	_, control := controlKeys[s.field]
	switch {
	case s.field == "tags" && len(s.value) > maxValueBytes:
		return keepLongTags
	case !control && !isAnyCheckKey(s.field):
		return keepMetadata
	case s.scope.general():
		return keepContainerKey
	case s.decidesName():
		return keepPortName
	}
	return keepPortKey
}

// admit takes as many settings as the limits allow.
func (s *settings) admit(all []setting) {
	var ordered [keepLongTags + 1][]setting
	for _, st := range all {
		ordered[st.keepOrder()] = append(ordered[st.keepOrder()], st)
	}
	count, total := 0, 0
	for _, st := range slices.Concat(ordered[:]...) {
		var why string
		switch size := len(st.name) + len(st.value); {
		case len(st.value) > maxValueBytes && st.field != "tags":
			why = fmt.Sprintf("value is longer than %d bytes", maxValueBytes)
		case count >= maxKeys:
			why = fmt.Sprintf("more than %d keys", maxKeys)
		case total+size > maxKeysBytes:
			why = fmt.Sprintf("keys and values exceed %d bytes", maxKeysBytes)
		default:
			count, total = count+1, total+size
			st.secret = !st.label && secrets.Likely(st.name, st.value)
			s.byField[st.field] = append(s.byField[st.field], st)
			continue
		}
		if st.keepOrder() != keepMetadata {
			s.fail(&st, why)
			s.unusable(cut(st.from(), maxHintedName) + ": " + why)
		} else if s.drop(&st, why); st.label {
			s.unusable("metadata is left out: " + why)
		}
		if st.decidesName() && len(s.lost) < maxPorts {
			s.lost = append(s.lost, st)
		}
	}
}

// lostName says which key above a limit would have named or ignored p, or "". Without that key
// the port would join a service that nobody chose.
func (s *settings) lostName(p Port) string {
	for i := range s.lost {
		st := &s.lost[i]
		if !st.scope.covers(p) {
			continue
		}
		if kept := s.find(p, st.field); kept == nil || kept.scope.rank() < st.scope.rank() {
			return fmt.Sprintf("%s is above the limit of %d keys, %d bytes each and %d in all",
				st.from(), maxKeys, maxValueBytes, maxKeysBytes)
		}
	}
	return ""
}
