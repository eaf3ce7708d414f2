package resolve

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"berth"
)

// srvService is the _name._proto of an SRV query (RFC 2782), without the underscores. The zero value asks for any.
type srvService struct{ name, proto string }

// cutSRVService splits _name._proto off the labels of a name.
func cutSRVService(labels []string) (srvService, []string) {
	if len(labels) > 2 && strings.HasPrefix(labels[0], "_") && strings.HasPrefix(labels[1], "_") {
		return srvService{labels[0][1:], labels[1][1:]}, labels[2:]
	}
	return srvService{}, labels
}

// wellKnownPorts has the ports of services, by the names under which clients look them up.
var wellKnownPorts = map[string][]int{
	"http": {80, 8000, 8080}, "https": {443, 8443}, "ftp": {21}, "ssh": {22}, "domain": {53}, "ntp": {123},
	"smtp": {25}, "submission": {587}, "submissions": {465}, "sieve": {4190},
	"imap": {143}, "imaps": {993}, "pop3": {110}, "pop3s": {995},
	"ldap": {389}, "ldaps": {636}, "kerberos": {88}, "kpasswd": {464},
	"sip": {5060}, "sips": {5061}, "stun": {3478}, "xmpp-client": {5222}, "xmpp-server": {5269},
	"mqtt": {1883}, "secure-mqtt": {8883}, "amqp": {5672}, "amqps": {5671},
	"mysql": {3306}, "postgresql": {5432}, "redis": {6379}, "mongodb": {27017}, "minecraft": {25565},
}

// serviceAtPort is wellKnownPorts by port.
var serviceAtPort = func() map[int]string {
	out := map[int]string{}
	for name, ports := range wellKnownPorts {
		for _, port := range ports {
			out[port] = name
		}
	}
	return out
}()

// metaProtocol is the metadata key of SERVICE_PROTOCOL, with which a container says what a port serves.
const metaProtocol = "protocol"

// servedBy reports whether the port of an instance serves s. In doubt it does not: a client without an SRV record
// falls back to the A record and its default port, but one with a wrong record fails.
func (s srvService) servedBy(in *berth.ServiceInstance) bool {
	if s.proto != cmp.Or(in.Meta[berth.MetaProto], "tcp") {
		return false
	}
	if declared := in.Meta[metaProtocol]; declared != "" && !strings.EqualFold(declared, s.proto) {
		return strings.EqualFold(declared, s.name)
	}
	inner, _ := strconv.Atoi(in.Meta[berth.MetaPort]) // absent if it is the registered port
	known := cmp.Or(serviceAtPort[inner], serviceAtPort[in.Port])
	named := func(name string) bool { return strings.EqualFold(in.Name, name) || hasTag(in.Tags, name) }
	switch {
	case s.name == "http" && in.Port == 443:
		return false
	case known != "" && wellKnownPorts[s.name] != nil:
		return known == s.name // names and tags often apply to all ports of a container
	case s.name == "http" && s.proto == "tcp" && !named("http"):
		// Web servers listen on any port.
		other := func(name string) bool { return wellKnownPorts[strings.ToLower(name)] != nil }
		return !other(in.Name) && !slices.ContainsFunc(in.Tags, other)
	}
	return s.name != "" && named(s.name)
}

// filter returns the entries that serve s, and leaves entries as they are.
func (s srvService) filter(entries []*berth.HealthEntry) []*berth.HealthEntry {
	if s == (srvService{}) {
		return entries
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool { return !s.servedBy(e.Service) })
}
