package explaincmd

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/text/servicename"
)

// urlMarks are the characters that a URL may have, and a host name cannot.
const urlMarks = ":/?#@"

// urlAuthority captures what stands between a URL's scheme and userinfo, both optional, and its path.
var urlAuthority = regexp.MustCompile(`^(?:[A-Za-z][A-Za-z0-9+.-]*://)?(?:[^/?#]*@)?([^/?#]*)`)

// hostOfURL returns the host name of a URL. The rest may be secret, so no message and no request may have it.
func hostOfURL(arg string) (string, error) {
	u, err := url.Parse("//" + urlAuthority.FindStringSubmatch(arg)[1])
	if err != nil || strings.Trim(u.Hostname(), ".") == "" || strings.HasSuffix(u.Host, ":") {
		return "", errors.New("no service has this name, and it is no valid URL; give the host name alone")
	}
	return strings.ToLower(strings.TrimSuffix(u.Hostname(), ".")), nil
}

// withoutSecrets returns an argument as a message may repeat it.
func withoutSecrets(arg string) string {
	if !strings.ContainsAny(strings.TrimPrefix(arg, "/"), urlMarks) {
		return arg
	}
	host, err := hostOfURL(arg)
	if err != nil {
		return "..."
	}
	return host
}

// isURL reports whether the argument is a URL. A service's name may have any character, and comes first.
func isURL(e *cli.Env, arg string) bool {
	if !strings.ContainsAny(arg, urlMarks) {
		return false
	}
	s := parseSubject(arg)
	if strings.ContainsAny(s.domain, urlMarks) {
		return true
	}
	quiet := *e
	quiet.Stderr, quiet.Agent = io.Discard, e.Agent.Stale()
	quiet.Agent.Warn = nil
	if newCatalogLook(&quiet, &s).hasOddService() {
		return false
	}
	return strings.Contains(arg, "://") || len(inventory.Claimants(&quiet, s.name)) == 0
}

// hasOddService reports whether a name with urlMarks is that of a service, or was before berth rewrote it for DNS. It
// does not send the name. The requests that follow it report any error.
func (l *catalogLook) hasOddService() bool {
	_ = l.readAgent()
	filter := fmt.Sprintf("ServiceName matches %s or ServiceMeta[%q] matches %[1]s", client.Quote("["+urlMarks+"]"), berth.MetaOrigName)
	services, _ := l.catalog().Services(l.e.Ctx, client.CatalogQuery{Filter: filter})
	renamed := func(s *berth.ServiceInstance) bool { return servicename.Matches(s, l.name) }
	for service := range services {
		if entries, _ := l.instances(service); strings.EqualFold(service, l.name) || len(having(entries, renamed)) > 0 {
			return true
		}
	}
	return false
}
