package proxied

import (
	"slices"
	"strings"

	"berth"
)

const (
	// MetaProof has the Proof of an instance that only proposes its name: berth.MetaNames lacks it, and DNS returns the
	// instance only if nothing else has an address for the name.
	MetaProof = berth.MetaPrefix + "proof"
	// MetaUnproven says for people why the proof has failed. Without MetaProof, it marks a proof that has Lapsed.
	MetaUnproven = berth.MetaPrefix + "unproven"
	// MetaExpires has the end of the name's certificate in RFC 3339, during the last tenth of its life.
	MetaExpires = berth.MetaPrefix + "expires"
	// MetaLeftAlone marks a proposal whose host has seen that an upstream or another service has an address for the name.
	MetaLeftAlone = berth.MetaPrefix + "left-alone"
	// MetaRouted marks an instance whose container is stopped or unhealthy, and whose proxy routes the name all the same.
	MetaRouted = berth.MetaPrefix + "routed"
)

// Proof is what a host has seen its proxy do with a name.
type Proof string

// The values of Proof.
const (
	Served   Proof = ""         // as a browser needs it; or the domain takes names without proof
	Lapsed   Proof = "lapsed"   // served once, but no longer; the instance keeps its claim to the name
	Partly   Proof = "partly"   // served, but on another port, or without a certificate for the name
	Unserved Proof = "unserved" // refused, or treated like an unknown name
	Pending  Proof = "pending"  // the proxy has not been asked yet, or the container is still starting
)

// ProofOf returns the proof of the instance with this metadata. It is Served for any that is not proxied.
func ProofOf(meta map[string]string) Proof {
	if !Proposes(meta) && meta[MetaUnproven] != "" {
		return Lapsed
	}
	return Proof(meta[MetaProof])
}

// Claims reports whether the proof gives an instance its name.
func (p Proof) Claims() bool { return p == Served || p == Lapsed }

// Beats reports whether p is the better proof.
func (p Proof) Beats(other Proof) bool {
	order := []Proof{Unserved, Partly, Lapsed, Served}
	return slices.Index(order, p) > slices.Index(order, other)
}

// Proposes reports whether the instance with this metadata only proposes its name.
func Proposes(meta map[string]string) bool { return meta[MetaProof] != "" }

// LeftAlone reports whether the metadata has MetaLeftAlone.
func LeftAlone(meta map[string]string) bool { return meta[MetaLeftAlone] != "" }

// BestProof returns the best proof among the instances that count, or Pending if none does.
func BestProof(entries []*berth.HealthEntry, counts func(*berth.HealthEntry) bool) Proof {
	best := Pending
	for _, e := range entries {
		if proof := ProofOf(e.Service.Meta); proof.Beats(best) && counts(e) {
			best = proof
		}
	}
	return best
}

// Outdone reports whether another instance with e's name and paths has a better proof. That one need not be healthy,
// since a move may begin with its drain.
func Outdone(e *berth.HealthEntry, all []*berth.HealthEntry) bool {
	return slices.ContainsFunc(all, func(o *berth.HealthEntry) bool {
		return o.Service.Meta[MetaPaths] == e.Service.Meta[MetaPaths] && ProofOf(o.Service.Meta).Beats(ProofOf(e.Service.Meta))
	})
}

// StillRouted reports whether an instance has MetaRouted, and fails no checks but its container's own.
func StillRouted(e *berth.HealthEntry) bool {
	if e.Service == nil || e.Service.Meta[MetaRouted] == "" {
		return false
	}
	return !slices.ContainsFunc(e.Checks, func(c *berth.Check) bool {
		own := c.CheckID == berth.DockerCheckPrefix+e.Service.ID || strings.HasPrefix(c.CheckID, "service:")
		return c.Status == berth.StatusCritical && !own
	})
}

// WhyUnproven says why an instance lacks its proof, or returns "".
func WhyUnproven(e *berth.HealthEntry) string {
	switch ProofOf(e.Service.Meta) {
	case Served:
		return ""
	case Pending:
		return "the proxy of " + e.Node.Name + " has not served the name yet"
	}
	return "on " + e.Node.Name + ", " + e.Service.Meta[MetaUnproven]
}

// Sample returns a name that a host name or a wildcard stands for.
func Sample(host string) string { return strings.Replace(host, "*", "berth-probe", 1) }

// ServesAPart reports whether an instance's proof holds only for some requests to its name: it is that of a path, or of one
// made-up name below a wildcard.
func ServesAPart(e *berth.HealthEntry) bool {
	return strings.HasPrefix(e.Service.Name, "*") || !HasRoot(e.Service.Meta)
}

// WhyYields says why a name keeps an upstream's address although a healthy instance ServesAPart.
func WhyYields(name string) string {
	if domain, wildcard := strings.CutPrefix(name, "*."); wildcard {
		return "a wildcard takes only the names that have no other address; `berth domain add -proxy-labels -proof=false " +
			domain + "` takes all names below " + domain + ", also those that it would break"
	}
	return "only some of its paths are served, and a name moves only with the path /"
}

// OwnsName reports whether an instance has its name, or proposes one that nothing else serves.
func OwnsName(s *berth.ServiceInstance) bool {
	return s.HasDNSName(s.Name+".") || Proposes(s.Meta) && !LeftAlone(s.Meta)
}
