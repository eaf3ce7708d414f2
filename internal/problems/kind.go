package problems

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"os"
	"strings"

	"berth/internal/text/plain"
)

// Kind names a row of the table in kinds.go. A name such as crash/start is a variant: it has texts of its own, and
// users see it as the kind before the slash.
type Kind string

// row is all that is fixed about a kind. In what and remedy, $node, $service, $container, $datacenter and $id stand
// for the problem's fields.
type row struct {
	severity  string
	unhealthy bool   // `berth health` fails on the agent that reports it; otherwise it warns
	public    bool   // `berth health`, which needs no token, may show the cause
	topic     string // starts the ID instead of the name, so that a problem can change its kind and stay open
	what      string
	remedy    string
	openWhile string // for docs/reference/problems.md; variants have none

	advice      bool // requests still arrive, so `berth doctor` lists the problem without failing
	note        bool // advice that `berth doctor` prints on stderr, because scripts expect "No problems." beside it
	dismissible bool // its agent stores a dismissal in Dismissals; those of other warnings go to the WarningStore
}

var table = map[Kind]row{}

func declare(k Kind, r row) Kind {
	table[k] = r
	return k
}

// Listed returns the kind that users see.
func (k Kind) Listed() Kind {
	name, _, _ := strings.Cut(string(k), "/")
	return Kind(name)
}

// dismissedOnHost reports whether the problem's own agent stores a dismissal.
func (k Kind) dismissedOnHost() bool { return k == KindCrash || table[k].dismissible }

// id derives an ID from what the problem is about, so that every agent finds the same one.
func (k Kind) id(about ...string) string {
	topic := cmp.Or(table[k.Listed()].topic, string(k.Listed()))
	if len(about) == 0 {
		return topic
	}
	sum := sha256.Sum256([]byte(strings.ToLower(strings.Join(about, "\x00"))))
	return topic + "-" + hex.EncodeToString(sum[:5])
}

// New completes p from the kind's row, except for the texts that p has. about identifies it among those of its kind.
func (k Kind) New(p Problem, about ...string) Problem {
	r := table[k]
	p.ID, p.Kind, p.Severity = k.id(about...), k.Listed(), r.severity
	p.Dismissible = p.Dismissible || r.dismissible
	fields := map[string]string{
		"node": p.Node, "service": p.Service, "container": p.Container, "datacenter": p.Datacenter, "id": p.ID,
	}
	p.What = cmp.Or(p.What, os.Expand(r.what, func(name string) string { return fields[name] }))
	// A remedy has names only in commands, which people paste into a shell.
	p.Remedy = cmp.Or(p.Remedy, os.Expand(r.remedy, func(name string) string { return plain.Operand(fields[name]) }))
	return p
}
