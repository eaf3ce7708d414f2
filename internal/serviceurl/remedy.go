package serviceurl

import (
	"fmt"

	"berth"
)

const usePublished = "use SERVICE_ADDRESS_MODE=published"

// Remedy completes "To reach it, ..." for an instance whose address in A records is of no use to a client. a and srv
// are the client's ways to it without and with a known port. `berth doctor` gives the same advice.
func Remedy(s *berth.ServiceInstance, a, srv berth.Way) string {
	published, isPublished := s.TaggedAddresses[berth.PublishedTag]
	unbind := "publish the port (-p) on the host's private address, without the address " + srv.Address
	remedy := "publish the port (-p) and " + usePublished
	switch {
	case a.Withheld == berth.WithheldAmbiguous && !isOwnAddress(s, s.Address):
		return unbind + ", which is that of a Docker bridge"
	case isPublished && srv.Withheld != "":
		return unbind + " and " + usePublished
	case isPublished:
		remedy = fmt.Sprintf("%s, which registers the published port %d", usePublished, published.Port)
	}
	switch a.Withheld {
	case berth.WithheldOverlay:
		return "attach the client to the overlay network, or " + remedy
	case berth.WithheldAmbiguous:
		return remedy + ", or give the hosts distinct, routed ranges (Docker's default-address-pools)"
	}
	return remedy
}

func (s *service) remedy(t target) string {
	return Remedy(t.entry.Service, t.Way, s.Way("", t.entry.Service, true))
}
