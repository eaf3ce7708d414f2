package membership

import (
	"strings"

	"berth"
	"berth/internal/failover"
	"berth/internal/problems"
)

// What an agent understands, in its gossip tag "features". A new record type or mode gets a name
// here, and is not used until all who would receive it announce that name.
const (
	FeatureACL       = "acl"
	FeatureClusterID = "cid"
	FeatureVerify    = "vfy1" // the number changes with the definition of the digest of a state
	FeatureRecipient = "to"   // raft's requests name their recipient
	FeatureCerts     = "crt"  // host certificates; only an agent whose configuration allows them says so
	FeaturePeerSync  = "peer" // its gossip port serves its instances

	features = FeatureACL + "," + FeatureClusterID + "," + FeatureVerify + "," + FeatureRecipient + "," + problems.Feature +
		"," + failover.Feature + "," + FeaturePeerSync
)

// Understands reports whether the tag "features" has a name.
func Understands(announced, feature string) bool {
	for name := range strings.SplitSeq(announced, ",") {
		if name == feature {
			return true
		}
	}
	return false
}

// IsOlder reports whether gossip knows a server as one whose raft takes no envelopes.
func (d *Directory) IsOlder(id string) (older bool) {
	for _, srv := range d.Indexed().Servers {
		if srv.ID != id {
			continue
		}
		if older = !Understands(srv.Features, FeatureRecipient); srv.Status == berth.MemberAlive {
			break // others with its ID are its former names
		}
	}
	return older
}
