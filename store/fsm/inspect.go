package fsm

import (
	"fmt"
	"io"
)

// Row is one row of a snapshot.
type Row struct {
	Kind string // Node, Service, Check, KVS, Session, ...
	Size int    // bytes in the file
	Key  string // of a KVS row

	Datacenter string // of a Node row
}

var kinds = map[byte]string{
	recNode: "Node", recService: "Service", recCheck: "Check", recSession: "Session", recKV: "KVS", recTombstone: "Tombstone",
	recLockDelay: "LockDelay", recCoordinate: "Coordinate", recQuery: "PreparedQuery", recAutopilot: "Autopilot", recIndex: "Index",
	recPolicy: "ACLPolicy", recRole: "ACLRole", recToken: "ACLToken", recACL: "ACLSettings", recACLUse: "ACLUse", recHistory: "History",
	recPin: "FederationPin", recRoster: "Roster",
}

// Inspect calls f for each row of a snapshot. It has the errors of Read, but does not check whether the rows make a
// valid state.
func Inspect(r io.Reader, f func(Row)) error {
	rr := newRecordReader(r)
	if _, err := rr.start(); err != nil {
		return err
	}
	rows := reusedRows{}
	return rr.each(func(t byte, body []byte) error {
		row := Row{Kind: kinds[t], Size: len(body)}
		if row.Kind == "" {
			row.Kind = fmt.Sprintf("Type%d", t)
		}
		if t == recKV || t == recNode {
			rec, e := rows.record(t)
			if err := rr.dec.Value(body, e); err != nil {
				return err
			}
			if t == recKV {
				row.Key = rec.KV.Key
			} else {
				row.Datacenter = rec.Node.Datacenter
			}
		}
		f(row)
		return nil
	})
}
