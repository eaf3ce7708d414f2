package fsm_test

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/fsm"
)

// BenchmarkTokens_Memory prints what a token takes on a server that has read 20,000 of them and 200 policies from a snapshot.
func BenchmarkTokens_Memory(b *testing.B) {
	const policies, tokens = 200, 20_000
	f := newFeeder(b)
	add := func(op berth.ACLOp) {
		op.Verb = berth.ACLCreate
		testutil.NoError(b, f.apply(f.encode(&command.ACL{Op: &op})).Err)
	}
	for i := range policies {
		add(berth.ACLOp{Policy: &berth.ACLPolicy{ID: uuid(3, i), Name: fmt.Sprint("policy-", i), Rules: strings.Repeat("service_prefix \"web-\" { policy = \"write\" }\n", 10)}})
	}
	for i := range tokens {
		add(berth.ACLOp{Token: &berth.ACLToken{AccessorID: berth.NewUUID(), SecretID: berth.NewUUID(), Description: "for the web shop", Created: 1,
			Grants: berth.ACLGrants{Policies: []berth.ACLLink{{ID: uuid(3, i%policies)}}}}})
	}
	snapshot := snapshotOf(b, f.f)
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for b.Loop() {
		before := heap()
		s, err := fsm.Read(bytes.NewReader(snapshot), nil)
		testutil.NoError(b, err)
		used := heap() - before
		b.ReportMetric(used/tokens, "bytes/token")
		b.ReportMetric(used/1e6, "MB")
		runtime.KeepAlive(s)
	}
	runtime.KeepAlive(snapshot)
}
