package options

import (
	"cmp"
	"context"
	"net"
	"regexp"
	"time"
)

// namedRecursor matches host and host:port. A mistyped IP address such as 8.8.8 is no host.
var namedRecursor = regexp.MustCompile(`^((?:[\w-]+\.)*[A-Za-z][\w-]*\.?)(?::(\d+))?$`)

const recursorLookupTimeout = 5 * time.Second

// resolveRecursors replaces host names with their addresses. As in Consul, that happens at the
// start and at each reload, and not when files are only validated.
func (l *loader) resolveRecursors(recursors []string) (resolved []string) {
	var failures []error
	for _, text := range recursors {
		if name := namedRecursor.FindStringSubmatch(text); name == nil {
			resolved = append(resolved, text)
		} else if !l.sources.lenient {
			addrs, err := lookupRecursor(name[1], cmp.Or(name[2], "53"))
			if resolved = append(resolved, addrs...); err != nil {
				failures = append(failures, err)
			}
		}
	}
	report := l.warn
	if len(resolved) == 0 { // queries would go to the servers of resolv.conf instead
		report = l.fail
	}
	for _, err := range failures {
		report("recursors: %v: write its IP address, or add the name to /etc/hosts", err)
	}
	return resolved
}

func lookupRecursor(host, port string) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), recursorLookupTimeout)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupHost(ctx, host)
	for i, ip := range addrs {
		addrs[i] = net.JoinHostPort(ip, port)
	}
	return addrs, err
}
