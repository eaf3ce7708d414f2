package consulservice

import (
	"reflect"
	"slices"
	"strings"

	"berth"
)

// covered has the fields that berth stores, and then Consul's own bookkeeping. Listing these,
// instead of the lost ones, also reports the fields of later versions.
var covered = strings.Fields(`
	Kind ID Service Tags Address TaggedAddresses Meta Port SocketPath Weights EnableTagOverride
	CreateIndex ModifyIndex Datacenter Namespace Partition PeerName ContentHash LocallyRegisteredAsSidecar`)

// Dropped names the fields of a service that are set and that berth does not store. fields is the
// whole service, decoded from JSON or msgpack.
func Dropped(fields map[string]any, port int, ports []berth.ServicePort) (names []string) {
	for name, value := range fields {
		if slices.Contains(covered, name) || !isSet(reflect.ValueOf(value)) {
			continue
		}
		if others := otherPorts(Port(port, ports), ports); name == "Ports" && others != "" {
			name += " (" + others + ")"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// isSet looks into objects, because Consul writes unused ones with all their empty members.
func isSet(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Invalid:
		return false
	case reflect.Interface:
		return isSet(v.Elem())
	case reflect.Slice:
		return v.Len() > 0
	case reflect.Map:
		for _, member := range v.Seq2() {
			if isSet(member) {
				return true
			}
		}
		return false
	}
	return !v.IsZero()
}
