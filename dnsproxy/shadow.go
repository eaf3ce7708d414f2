package dnsproxy

import "strings"

// ShadowedDomains lists the host's search domains, outside the catalog's own. A program that asks
// for the short name of a service no longer gets the same name in one of them.
func (s *Server) ShadowedDomains(service string) (domains []string) {
	set := s.zones.set.Load()
	if set.exclude[strings.ToLower(service)] {
		return nil
	}
	own := "." + strings.Trim(set.zone.Domain, ".")
	for _, domain := range searchDomains(set.fwd.ResolvConf) {
		if domain = strings.Trim(domain, "."); domain != "" && !strings.HasSuffix("."+domain, own) {
			domains = append(domains, domain)
		}
	}
	return domains
}
