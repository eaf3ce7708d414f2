package membership

import (
	"strings"
	"sync"
	"time"

	"berth"
	"berth/store/member"
)

// memberIndexAge limits the age of an index, because gossip has no event for a member that begins
// to leave, or takes that back.
const memberIndexAge = time.Second

// memberIndex finds servers and members for requests and raft messages, which would otherwise each
// copy and sort the whole LAN pool. The zero value is ready.
type memberIndex struct {
	mu   sync.Mutex // guards last
	last *Index
}

// Index never changes.
type Index struct {
	made    time.Time
	Servers []member.Server
	ByName  map[string]berth.Member // by lower-case name
}

// get returns the index of the members. It calls list only if they may have changed.
func (x *memberIndex) get(list func() []berth.Member) *Index {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.last != nil && time.Since(x.last.made) < memberIndexAge {
		return x.last
	}
	all := list()
	x.last = &Index{
		made: time.Now(), Servers: member.Servers(all), ByName: make(map[string]berth.Member, len(all)),
	}
	for _, m := range all {
		name := strings.ToLower(m.Name)
		if _, taken := x.last.ByName[name]; !taken {
			x.last.ByName[name] = m
		}
	}
	return x.last
}

// changed drops the index. Call it before anybody is told of the change.
func (x *memberIndex) changed() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.last = nil
}
