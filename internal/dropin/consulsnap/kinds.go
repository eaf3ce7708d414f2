package consulsnap

import "fmt"

// kind is a type of record. One with neither read nor omitted is Consul's own bookkeeping.
type kind struct {
	name    string // as in `consul snapshot inspect`
	read    func(*reader, []byte) error
	omitted string // what users lose
	large   bool   // may hold the value of a key
}

const (
	meshRecords    = "service mesh certificates and virtual IPs"
	peeringRecords = "cluster peering records"
	legacyTokens   = "legacy ACL tokens"
)

var kinds = map[byte]kind{
	0:  {name: "Register", read: scoped((*reader).register)},
	2:  {name: "KVS", read: scoped((*reader).key), large: true},
	3:  {name: "Session", read: scoped((*reader).session)},
	4:  {name: "ACL", omitted: legacyTokens},
	5:  {name: "Tombstone", read: scoped((*reader).tombstone)},
	6:  {name: "CoordinateBatchUpdate", read: decoded((*reader).coordinates)},
	7:  {name: "PreparedQuery", read: (*reader).query},
	9:  {name: "Autopilot", read: decoded((*reader).autopilot)},
	10: {name: "Area", omitted: "network areas"},
	11: {name: "ACLBootstrap"},
	12: {name: "Intention", omitted: "intentions"},
	13: {name: "ConnectCA", omitted: meshRecords},
	14: {name: "ConnectCAProviderState", omitted: meshRecords},
	15: {name: "ConnectCAConfig", omitted: meshRecords},
	16: {name: "Index", read: decoded((*reader).tableIndex)},
	17: {name: "ACLToken", read: scoped((*reader).token)},
	19: {name: "ACLPolicy", read: scoped((*reader).policy)},
	22: {name: "ConfigEntry", read: (*reader).configEntry},
	23: {name: "ACLRole", read: scoped((*reader).role)},
	25: {name: "ACLBindingRule", omitted: "ACL binding rules"},
	27: {name: "ACLAuthMethod", read: decoded((*reader).authMethod)},
	29: {name: "ChunkingState", large: true},
	30: {name: "FederationState"},
	31: {name: "SystemMetadata"},
	32: {name: "ServiceVirtualIP", omitted: meshRecords},
	33: {name: "FreeVirtualIP"},
	34: {name: "KindServiceName"},
	35: {name: "Peering", omitted: peeringRecords},
	38: {name: "PeeringTrustBundle", omitted: peeringRecords},
	40: {name: "PeeringSecret", omitted: peeringRecords},
	42: {name: "Resource", omitted: "v2 resources"},
}

func kindOf(t byte) kind {
	if k, ok := kinds[t]; ok {
		return k
	}
	return kind{name: fmt.Sprint("Type", t), omitted: fmt.Sprint("records of unknown type ", t)}
}

// limit is the size limit of the same record in berth's own snapshots.
func (k kind) limit() int64 {
	if k.large {
		return 65 << 20
	}
	return 4 << 20
}

func decoded[T any](use func(*reader, *T) error) func(*reader, []byte) error {
	return func(r *reader, body []byte) error {
		row := new(T)
		if err := r.decode(body, row); err != nil {
			return err
		}
		return use(r, row)
	}
}

// tenancy places a record of Consul Enterprise.
type tenancy struct{ Namespace, Partition string }

func (t tenancy) foreign() bool {
	return t.Namespace != "" && t.Namespace != "default" ||
		t.Partition != "" && t.Partition != "default"
}

// scoped leaves out other tenants' records: their names would collide, and their tokens would gain
// access to the default namespace.
func scoped[T any](use func(*reader, *T) error) func(*reader, []byte) error {
	return func(r *reader, body []byte) error {
		var of struct {
			tenancy
			Service, Check tenancy
		}
		if err := r.decode(body, &of); err != nil {
			return err
		}
		if of.foreign() || of.Service.foreign() || of.Check.foreign() {
			r.LeftOut.add("records of other namespaces and partitions", "")
			return nil
		}
		return decoded(use)(r, body)
	}
}
