package main

import "testing"

func TestCertificatesEnable_NeedsACLs(t *testing.T) {
	t.Parallel()
	s := newMemberHost(t, "s", "-server", "-bootstrap", "-config", "{acl: {enabled: false}}").start()
	s.soon("kv put a b", 0)
	s.now("operator certificates enable", 1, "join tokens need ACLs", "acl.enabled")
	s.now("operator certificates list", 0, "no host certificates")
}
