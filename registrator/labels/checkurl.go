package labels

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var (
	urlWithScheme = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)
	// urlWithoutScheme matches localhost/health, web:8080/health and :8080/health.
	urlWithoutScheme = regexp.MustCompile(`^(localhost/|([\w.-]*|\[[0-9A-Fa-f:]+\]):\d+([/?]|$))`)
)

// url returns the URL of an HTTP check whose value is a path or a URL, or why there is none.
func (cb *checkBuilder) url(scheme, value string) (checkURL, why string) {
	switch {
	case urlWithScheme.MatchString(value):
	case urlWithoutScheme.MatchString(value):
		value = scheme + "://" + value
	default:
		to, why := cb.b.checkTarget(cb.in, "tcp")
		// The slash also keeps a path from naming another host.
		return scheme + "://" + to.String() + "/" + strings.TrimPrefix(value, "/"), why
	}
	if ip := cb.in.Definition.Address; strings.Contains(ip, ":") { // from $SERVICE_IP
		value = strings.Replace(value, "://"+ip, "://["+ip+"]", 1)
	}
	u, err := url.Parse(value)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https":
		return "", "want a path such as /health, or an http or https URL"
	case u.User != nil:
		return "", "a label's URL takes no credentials; use CHECK_HEADER"
	}
	addr, why := cb.urlTarget(u)
	if why == foreignTarget {
		why += "; give only the path, such as /health"
	}
	return u.Scheme + "://" + addr + u.RequestURI(), why
}

// urlTarget returns the host and port at which this host reaches what u names.
func (cb *checkBuilder) urlTarget(u *url.URL) (addr, why string) {
	b, def := cb.b, &cb.in.Definition
	port, ok := portNumber(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
	if !ok {
		return "", "want a port from 1 to 65535"
	}
	to := Socket{ParseAddr(u.Hostname()), Port{port, "tcp"}}
	self, registered := cb.meansContainer(u.Hostname()), u.Hostname() == def.Address
	switch {
	case (self || registered) && u.Port() == "", registered && port == def.Port,
		self && (port == cb.in.port.Number || port == def.Port && !b.hasPort(to.Port)):
		to, why = b.checkTarget(cb.in, "tcp")
		return to.String(), why
	case self:
		if to = b.ownSocket(to.Port); !to.IP.IsValid() {
			return "", "this host cannot reach that port of the container; publish it"
		}
	case !to.IP.IsValid() && b.opts.AllowForeignTargets:
		return u.Host, "" // the agent validates the address behind the name
	}
	to, why = b.siblingSocket(cb.in, to)
	return to.String(), why
}

// meansContainer reports whether host is what the container calls itself, as in a HEALTHCHECK.
func (cb *checkBuilder) meansContainer(host string) bool {
	if ip := ParseAddr(host); ip.IsValid() {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	compose, _ := cb.b.c.composeService()
	names := []string{"", "localhost", cb.b.c.Name, cb.b.c.Hostname, compose, cb.in.Definition.Name}
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, host) })
}
