package labels

import (
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/text/spelling"
)

// byMistake has the reasons for which a port may be left out although the user wants it. The others are deliberate,
// or name their cause themselves.
var byMistake = []string{reasonNotPublished, reasonLoopback, reasonExplicit}

// reportUnused reports the keys that are spelt correctly, and that no instance has used.
func (b *builder) reportUnused() {
	unregistered := len(b.out.Instances) == 0
	portless := b.out.Reason == reasonNoPorts || !unregistered && b.out.Instances[0].port.Number == 0
	if st := b.keys.find(Port{}, "port"); st != nil && portless && b.net.kind() == "host" {
		b.keys.correct(st, "this key only changes a port that is registered", st.renamed(scope{}, "ports"))
	}
	if b.c.OneOff() || b.full || unregistered && !slices.Contains(byMistake, b.out.Reason) {
		return // a one-off has the labels of its service, but not its ports
	}
	b.reportPortList()
	explained := len(b.keys.misspelt) > 0 // what else is unused may follow from that
	for _, field := range b.keys.fields {
		for i := range b.keys.byField[field] {
			if st := &b.keys.byField[field][i]; b.needsReport(st) && !st.scope.general() {
				explained = b.reportScope(st) || explained
			}
		}
	}
	for i := range b.out.Instances {
		b.reportValues(&b.out.Instances[i])
	}
	for _, field := range b.keys.fields {
		for i := range b.keys.byField[field] {
			st := &b.keys.byField[field][i]
			if b.needsReport(st) && (!explained || b.trial) {
				b.reportIdle(st)
			}
			b.reportOverridden(st)
		}
	}
}

func (b *builder) needsReport(st *setting) bool {
	return st.forBerth() && b.keys.applies(st) && !b.keys.reported[st.from()] &&
		(st.value != "" || st.field == "name" || isCheckType(st.field))
}

// reportScope reports st if it names the wrong ports.
func (b *builder) reportScope(st *setting) (reported bool) {
	inner, isHosts := b.innerScope(st.scope)
	switch {
	case !st.label && !isKey(st.field), st.value == "":
		return false
	case controlKeys[st.field].whole:
		b.keys.correct(st, "this key is for the whole container", st.renamed(scope{}, st.field))
	case isHosts && !b.servesAtHost(st.scope):
		why := st.scope.String() + " is the host's port"
		if b.keys.has(inner, st.field) {
			b.keys.refuse(st, why+", and "+keyName(inner, st.field)+" is set; remove it")
		} else {
			b.keys.correct(st, why, st.renamed(inner, st.field))
		}
		b.forgetPorts(st.scope)
	case len(b.instancesOf(st.scope)) > 0:
		return b.reportUnknownPort(st)
	case len(b.out.Proxied) > 0 && st.read:
		return false // a check of the port behind the proxy
	case st.field == "ignore", b.leftOutOnPurpose(st.scope):
		return false
	case !st.label && (b.ownsPort(st.scope) || !isAnyCheckKey(st.field)):
		return false // images have variables for all of their ports, and programs number their own
	default:
		return b.reportUnregisteredPort(st)
	}
	return true
}

// reportUnknownPort reports a name that has registered a port of which Docker knows nothing, while a published port
// has none.
func (b *builder) reportUnknownPort(st *setting) (reported bool) {
	if st.field != "name" || !st.label || b.ownsPort(st.scope) || b.servesAtHost(st.scope) {
		return false
	}
	meant, ok := b.likelyScope(st, b.publishedPorts())
	if ok {
		b.keys.correct(st, "the container does not expose port "+st.scope.String(), st.renamed(meant, st.field))
	}
	return ok
}

// reportUnregisteredPort reports st, whose ports are not registered, with the port that was probably meant.
func (b *builder) reportUnregisteredPort(st *setting) (reported bool) {
	others := b.publishedPorts()
	if st.field != "name" {
		if b.keys.has(st.scope, "name") || len(b.out.Instances) == 0 {
			return false // the report is about the name
		}
		others = nil
		for _, in := range b.out.Instances {
			others = append(others, in.port)
		}
	}
	published := slices.ContainsFunc(b.publishedPorts(), st.scope.covers)
	why := "port " + st.scope.String() + " is not published"
	switch {
	case published && st.field != "name":
		why = "port " + st.scope.String() + " is not registered"
	case len(b.out.Instances) == 0 && (published || len(others) == 0):
		return false // the container's reason says it all
	case published && b.keys.general("ports") != "" && !slices.ContainsFunc(b.candidates(), st.scope.covers):
		b.keys.refuse(st, "SERVICE_PORTS leaves port "+st.scope.String()+" out; add it there")
		return true
	case published:
		why, others = "port "+st.scope.String()+" is published only on loopback", nil
	}
	meant, ok := b.likelyScope(st, others)
	_, key, _ := splitCheck(st.field)
	switch {
	case ok && b.ownsPort(st.scope) && strings.HasPrefix(st.value, "/") && (key == "http" || key == "https"):
		url := key + "://localhost:" + strconv.Itoa(st.scope.lo) + st.value
		why = b.keys.suggest(st, why, st.rewritten(keyName(meant, b.furtherCheck(Port{meant.lo, "tcp"}, key)), url))
	case ok:
		why = b.keys.suggest(st, why, st.renamed(meant, st.field))
	case st.field == "name":
		why += "; publish it, or set " + keyName(st.scope, "ignore") + "=true"
	default:
		why += "; name one of the container's registered ports"
	}
	b.keys.refuse(st, why)
	return true
}

// likelyScope chooses among ports the one for which st was meant: it lacks that key, and is the only one or differs
// by one digit.
func (b *builder) likelyScope(st *setting, ports []Port) (meant scope, ok bool) {
	var free []scope
	for _, p := range ports {
		sc := scope{lo: p.Number, hi: p.Number}
		if st.scope.proto != "" {
			sc.proto = p.Proto
		}
		if set := b.keys.find(p, st.field); p.Number > 0 && (set == nil || set.scope.general()) && !slices.Contains(free, sc) {
			free = append(free, sc)
		}
	}
	distance := func(sc scope) int { return spelling.Distance(strconv.Itoa(sc.lo), strconv.Itoa(st.scope.lo)) }
	if len(free) == 0 {
		return meant, false
	}
	meant = slices.MinFunc(free, func(x, y scope) int { return distance(x) - distance(y) })
	return meant, len(free) == 1 || distance(meant) <= 1
}

func (b *builder) instancesOf(sc scope) (list []*Instance) {
	for i := range b.out.Instances {
		if in := &b.out.Instances[i]; sc.covers(in.port) {
			list = append(list, in)
		}
	}
	return list
}

// leftOutOnPurpose reports whether a port of sc has a reason that is not one of byMistake.
func (b *builder) leftOutOnPurpose(sc scope) bool {
	return slices.ContainsFunc(b.out.Ports, func(rep berth.PortReport) bool {
		p, _ := ParsePort(rep.Port)
		return sc.covers(p) && !slices.Contains(byMistake, rep.Reason)
	})
}

// forgetPorts removes the ports of sc from the report if only a key has made them up, since publishing them is no remedy.
func (b *builder) forgetPorts(sc scope) {
	b.out.Ports = slices.DeleteFunc(b.out.Ports, func(rep berth.PortReport) bool {
		p, _ := ParsePort(rep.Port)
		return sc.covers(p) && rep.Reason == reasonNotPublished && !b.hasPort(p)
	})
	if len(b.out.Instances) == 0 && len(b.out.Ports) > 0 {
		b.out.Reason, b.out.Detail = mainReason(b.out.Ports)
	}
}

// reportIdle reports st if it lacks another key to have an effect.
func (b *builder) reportIdle(st *setting) {
	n, key, isCheck := splitCheck(st.field)
	switch decides := b.decidedBy(st); {
	case st.field == "name":
		if st.label && strings.Trim(st.value, ", ") == "" && len(b.keys.byField["name"]) == 1 {
			b.keys.refuse(st, "the value is empty; give a name, or set "+keyName(st.scope, "ignore")+"=true")
		}
	case len(b.out.Proxied) > 0 && (st.read || st.field == "check_docker_health" || controlKeys[st.field].whole):
	case len(b.out.Instances) == 0:
		if b.out.Reason == reasonExplicit && st.label && isKey(st.field) && st.field != "ignore" && st.value != "" &&
			len(b.keys.byField["name"]) == 0 && !b.leftOutOnPurpose(st.scope) {
			b.keys.refuse(st, "only ports with a name are registered; add "+keyName(st.scope, "name"))
		}
	case decides == nil:
	case st.value == "":
		if st.label && len(b.keys.byField[st.field]) == 1 && b.keys.checkType(decides.port, n) == nil {
			b.keys.refuse(st, "the value is empty; give one, or false for no check")
		}
	case st.field == "network":
		if b.usedNetwork == "" && b.mode(decides.port, false) == addressPublished && !b.keys.mention("CONTAINER_IP") {
			b.keys.refuse(st, "the registered address is not taken from a network; "+
				"for that, add "+keyName(st.scope, "address_mode")+"=internal")
		}
	case isCheck && !st.read && key != "docker_health" && b.checkN < maxChecks:
		b.reportUnreadCheck(st, decides.port)
	}
}

// decidedBy returns an instance for which no more specific setting replaces st, or nil.
func (b *builder) decidedBy(st *setting) *Instance {
	for _, in := range b.instancesOf(st.scope) {
		if b.keys.find(in.port, st.field) == st {
			return in
		}
	}
	return nil
}

// reportUnreadCheck reports a key that the check of p has no use for.
func (b *builder) reportUnreadCheck(st *setting, p Port) {
	n, key, _ := splitCheck(st.field)
	if yes, known := spelling.YesNo(st.value); known && !yes {
		return
	}
	chosen := b.keys.checkType(p, n)
	switch {
	case chosen == nil:
		b.keys.refuse(st, "there is no such check; add "+keyName(st.scope, checkPrefix(n)+"http")+
			" or "+keyName(st.scope, checkPrefix(n)+"tcp"))
	case !isCheckType("check_" + key):
		why := "the check of " + chosen.name + " has no such setting"
		if strings.HasSuffix(key, "_method") && strings.Contains(chosen.field, "http") {
			why = b.keys.suggest(st, why, st.renamed(st.scope, chosen.field+"_method"))
		}
		if key == "accept_status" {
			why += "; remove it, or use " + keyName(chosen.scope, checkPrefix(n)+"http")
		}
		b.keys.refuse(st, why)
	case st.scope.rank() >= chosen.scope.rank(): // else it is the default for other ports
		why := "a check has one type, and " + chosen.name + " comes first"
		b.keys.faults[chosen.from()] = "it would override " + st.name
		b.keys.refuse(st, b.keys.suggest(st, why, st.renamed(st.scope, b.furtherCheck(p, key))))
	}
}

// furtherCheck returns the field that adds a check of the type key to those of p.
func (b *builder) furtherCheck(p Port, key string) string {
	n := 1
	for n < lastCheckIndex && b.keys.checkType(p, n) != nil {
		n++
	}
	return checkPrefix(n) + key
}
