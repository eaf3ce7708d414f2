package history

import (
	"fmt"
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
)

// kvInput is what a client asked of one key. Every write has a unique value. So if an index is a
// version, a compare-and-set on an index is the same as one on the value that came with the index.
type kvInput struct {
	op      string // get, set, cas, delete, lock, unlock: the verbs of /v1/txn
	txn     bool   // by /v1/txn instead of /v1/kv
	key     string
	from    string // cas: the value that must be there; "" is none
	index   uint64 // cas: the index that came with from
	to      string // set, cas, lock, unlock
	session string // lock, unlock

	catalog bool   // key is the name of a service
	query   string // of its read
}

// kvState is a key; the zero value is a missing one.
type kvState struct{ value, session string }

// kvOutput is the response. A lost one leaves open whether a write was done, and when: such a
// call ends at the end of time.
type kvOutput struct {
	kvState        // get
	index   uint64 // ModifyIndex, from get and from transactions
	ok      bool   // writes
	lost    bool
}

// kvModel is one key that is written and read one operation after the other.
var kvModel = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, o := range history {
			k := o.Input.(kvInput).key
			byKey[k] = append(byKey[k], o)
		}
		return slices.Collect(maps.Values(byKey))
	},
	Init: func() any { return kvState{} },
	Step: func(state, input, output any) (bool, any) {
		have, in, out := state.(kvState), input.(kvInput), output.(kvOutput)
		if in.op == "get" {
			return out.kvState == have, have
		}
		next, done := have.write(in)
		if !done {
			next = have
		}
		return out.lost || out.ok == done, next
	},
	DescribeOperation: func(input, output any) string {
		return fmt.Sprintf("%+v = %+v", input, output)
	},
}

// write returns the state after a write, and whether the write's condition holds.
func (s kvState) write(in kvInput) (next kvState, done bool) {
	switch in.op {
	case "delete":
		return kvState{}, true
	case "cas":
		return kvState{in.to, s.session}, s.value == in.from
	case "lock":
		return kvState{in.to, in.session}, s.session == "" || s.session == in.session
	case "unlock":
		return kvState{in.to, ""}, s.session == in.session
	}
	return kvState{in.to, s.session}, true // locks are advisory
}

// sharedIndexes lists the cases in which two values of one key were returned with one index.
func sharedIndexes(history []porcupine.Operation) (cases []string) {
	values := map[string]string{}
	for _, o := range history {
		in, out := o.Input.(kvInput), o.Output.(kvOutput)
		if out.index == 0 {
			continue
		}
		version := fmt.Sprintf("%s at index %d", in.key, out.index)
		value := returned(in, out).value
		if other, ok := values[version]; ok && other != value {
			cases = append(cases, fmt.Sprintf("%s is both %q and %q", version, other, value))
		}
		values[version] = value
	}
	return cases
}

// kvSeen is a value with the index that came with it.
type kvSeen struct {
	value string
	index uint64
}

// returned is the version that a read or a transaction has shown.
func returned(in kvInput, out kvOutput) kvSeen {
	if in.op == "get" {
		return kvSeen{out.value, out.index}
	}
	return kvSeen{in.to, out.index}
}
