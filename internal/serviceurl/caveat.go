package serviceurl

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth"
)

// caveat says why a web URL that leads straight to the instances may fail although they are healthy, or returns "".
func (s *service) caveat(l Link) string {
	switch {
	case !isWeb(l.URL) || s.proxied:
		return ""
	case l.Via == ViaService && s.all[0].Service.Name == GatewayService:
		return "The gateway serves only the names in its own domain."
	case l.Via == ViaService && l.secure():
		return "The certificate check fails unless your own authority covers " + l.Host +
			". SERVICE_HOSTS, or -hosts for a device, gives the service the name that its certificate has."
	case !slices.ContainsFunc(s.candidates, s.speaksScheme):
		return "The port may not speak " + strings.ToUpper(s.scheme) + ". The tag http or https says what it speaks."
	}
	return ""
}

// checkedURL matches the scheme, host and port in the output of an HTTP check.
var checkedURL = regexp.MustCompile(`^HTTP \w+ (https?)://([^/\s]+?)(?::(\d+))?(?:[/?]|: |$)`)

// speaksScheme reports whether the best evidence about an instance's port supports the guessed scheme. A check of
// another port is none: databases often have one for their health.
func (s *service) speaksScheme(e *berth.HealthEntry) bool {
	in := e.Service
	if slices.Contains(in.Tags, s.scheme) {
		return true
	}
	if declared := in.Meta["protocol"]; declared != "" {
		return strings.EqualFold(declared, s.scheme)
	}
	otherPort := false
	for _, c := range e.Checks {
		m := checkedURL.FindStringSubmatch(c.Output)
		if m == nil || c.ServiceID == "" {
			continue
		}
		port, _ := strconv.Atoi(cmp.Or(m[3], map[string]string{"http": "80", "https": "443"}[m[1]]))
		// The catalog lacks the container's own port if that is published under another number.
		atHost := slices.Contains([]string{in.Address, "127.0.0.1"}, strings.Trim(m[2], "[]"))
		unknown := in.Meta[berth.MetaContainer] != "" && len(networks(in)) == 0 && !atHost
		if port == in.Port || port == listenPort(in) || unknown {
			return m[1] == s.scheme
		}
		otherPort = true
	}
	grpc := slices.ContainsFunc(e.Checks, func(c *berth.Check) bool { return c.Type == berth.CheckGRPC })
	return !grpc && (!otherPort || usualSchemes[listenPort(in)] == s.scheme)
}
