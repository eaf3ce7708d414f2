package labels

import (
	"slices"
	"strings"

	"berth/internal/text/spelling"
)

// yieldsTo has the keys that count only while another key is not set.
var yieldsTo = map[string]string{"internal": "address_mode", "force_register": "portless"}

// reportOverridden reports a setting of the container's owner that loses to others on all of its ports. The image's
// settings are defaults, and are meant to lose.
func (b *builder) reportOverridden(st *setting) {
	if !b.keys.applies(st) || b.keys.reported[st.from()] {
		return
	}
	winners := b.winnersOver(st)
	if len(winners) == 0 || !b.c.ownerSets(st.name, st.label) {
		return
	}
	winner := winners[0]
	why := winner.from() + " overrides it"
	if b.c.ownerSets(winner.name, winner.label) {
		// To unset a default for a port, or to give the port another type of check, is plainly meant.
		if !st.forBerth() || st.value == "" || winner.value == "" || isCheckType(st.field) && winner.field != st.field {
			b.keys.drop(st, why)
			return
		}
		b.keys.faults[winner.from()] = "it would override " + st.name
		b.keys.refuse(st, why+"; remove one of them")
		return
	}
	why = "the image's " + why
	switch {
	case !st.label && !plainlyForBerth(st.name) && (winner.label || !isKey(st.field)):
		b.keys.drop(st, why) // it may be the program's own
		return
	case winner.field != st.field:
		why += "; set that to an empty value"
	case len(winners) > 1, winner.label && !st.label:
		why += "; give the value to a label of that name instead"
	default:
		why = b.keys.suggest(st, why, st.rewritten(winner.name, st.value))
	}
	b.keys.fail(st, why)
	b.keys.unusable(cut(st.from(), maxHintedName) + ": " + why)
}

// winnersOver returns the settings that decide in place of st. There are none if st has its way on any port.
func (b *builder) winnersOver(st *setting) (winners []*setting) {
	for _, p := range b.portsFor(st) {
		winner := b.decider(st, p)
		if winner == nil || winner.from() == st.from() || sameMeaning(winner, st) {
			return nil
		}
		if !slices.Contains(winners, winner) {
			winners = append(winners, winner)
		}
	}
	return winners
}

func sameMeaning(a, b *setting) bool {
	if b.field == "internal" && a.field == "address_mode" {
		internal, _ := spelling.YesNo(b.value)
		return internal == (a.value == addressInternal)
	}
	return a.value == b.value && (a.field == b.field || !isCheckType(a.field))
}

// portsFor returns the ports on which st would have an effect if nothing overrode it.
func (b *builder) portsFor(st *setting) (ports []Port) {
	for _, in := range b.instancesOf(st.scope) {
		ports = append(ports, in.port)
	}
	for _, rep := range b.out.Ports {
		ignored, unnamed := st.field == "ignore" && rep.Reason == reasonIgnored, st.field == "name" && rep.Reason == reasonExplicit
		if !ignored && !unnamed {
			continue
		}
		if p, _ := ParsePort(rep.Port); st.scope.covers(p) && (unnamed || !b.opts.Explicit || b.keys.value(p, "name") != "") {
			ports = append(ports, p)
		}
	}
	if st.field == "hosts" && st.scope.general() { // see dnsNames
		return ports[:min(len(ports), 1)]
	}
	return ports
}

// decider returns the setting that decides for p what st is about.
func (b *builder) decider(st *setting, p Port) *setting {
	if controlKeys[st.field].whole {
		p = Port{}
	}
	if winner := b.keys.find(p, st.field); winner != st || st.value == "" {
		return winner
	}
	switch n, _, _ := splitCheck(st.field); {
	case st.field == "ip", st.field == "address":
		return b.keys.findFirst(p, "ip", "address")
	case isCheckType(st.field):
		if yes, known := spelling.YesNo(st.value); yes || !known {
			return b.keys.checkType(p, n)
		}
	case st.field == checkPrefix(n)+"shell":
		return b.keys.findFirst(p, checkPrefix(n)+"docker_shell")
	}
	return b.keys.findFirst(p, yieldsTo[st.field])
}

// ownerSets reports whether the container has a label or variable that does not come from its image.
func (c *Container) ownerSets(name string, label bool) bool {
	if label {
		value, set := c.Labels[name]
		inherited, inImage := c.ImageLabels[name]
		return set && (!inImage || value != inherited)
	}
	return slices.ContainsFunc(c.Env, func(variable string) bool {
		return strings.HasPrefix(variable, name+"=") && !c.ImageEnv[variable]
	})
}
