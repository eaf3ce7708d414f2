package serviceurl

import (
	"slices"
	"strings"

	"berth"
)

// usualSchemes has the ports on which a program most likely speaks HTTP.
var usualSchemes = map[int]string{
	80: "http", 3000: "http", 8000: "http", 8008: "http", 8080: "http", 8081: "http", 8888: "http",
	443: "https", 8443: "https",
}

// scheme guesses whether a service speaks HTTP, by its tags, its checks and its port. The catalog does not record it.
func scheme(entries []*berth.HealthEntry) string {
	guess := ""
	for _, e := range entries {
		if protocol(e.Service) != "tcp" {
			continue
		}
		for _, tag := range []string{"https", "http"} {
			if slices.Contains(e.Service.Tags, tag) {
				return tag
			}
		}
		if guess == "" {
			guess = usualSchemes[listenPort(e.Service)]
		}
		for _, c := range e.Checks {
			switch {
			case c.ServiceID == "" || c.Type != "http" || guess != "":
			case strings.Contains(c.Output, " https://"):
				guess = "https"
			default:
				guess = "http"
			}
		}
	}
	return guess
}

// URL returns what to call for host:port. Without a scheme, that is host:port itself.
func URL(scheme, hostPort string) string {
	switch scheme {
	case "":
		return hostPort
	case "http":
		hostPort = strings.TrimSuffix(hostPort, ":80")
	case "https":
		hostPort = strings.TrimSuffix(hostPort, ":443")
	}
	return scheme + "://" + hostPort
}

func isWeb(url string) bool {
	return strings.HasPrefix(url, "http://") || strings.HasPrefix(url, "https://")
}
