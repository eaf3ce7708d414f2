package main

import "testing"

func TestDoctor_Federation(t *testing.T) {
	t.Parallel()
	a := newMemberHost(t, "a", "-server", "-bootstrap")
	b := newMemberHost(t, "b", "-server", "-bootstrap", "-datacenter", "dc2", "-retry-join-wan", a.ip,
		"-config", "acl: {enabled: false}").start()
	b.soon("doctor", hasProblems, "The WAN join of b fails", a.ip+") reaches no server", "8302")
	b.soon("health", 0, "warning", "!"+a.ip+")")

	a.start()
	for _, h := range []*memberHost{a, b} {
		dc := map[*memberHost]string{a: "dc1", b: "dc2"}[h]
		h.soon("doctor -datacenter "+dc, hasProblems, "dc2 has weaker ACLs than dc1", "acl.enabled", "!WAN join")
	}

	c := newMemberHost(t, "c", "-server", "-bootstrap", "-datacenter", "dc3", "-retry-join-wan", a.ip,
		"-config", "primary_datacenter: dc3", "-encrypt", "YmJiYmJiYmJiYmJiYmJiYg==").start()
	c.soon("doctor", hasProblems, "another gossip key", "berth init -join TOKEN -datacenter")

	a.powerOff()
	b.soon("members -wan -status failed", 0, "a.dc1")
	b.soon("doctor", hasProblems, "dc1 cannot be read", "!WAN join", "!weaker")
}
