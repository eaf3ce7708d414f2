// Package proxied defines how the catalog holds a host name that a host's own reverse proxy serves.
//
// Each name in a container's proxy labels is one instance. Its service is the host name itself, such as
// wiki.example.com, so the containers of all hosts form one service whatever they are called. Its address and port are
// the proxy's. berth.MetaNames has the name too, unless it lacks its Proof, or another host or service owns it.
package proxied

import "berth"

const (
	// MetaScheme marks such an instance. It is http or https, or tls for a route that is not HTTP.
	MetaScheme = berth.MetaPrefix + "proxied"
	// MetaPaths has a digest of each path that the container serves, separated by blanks. A path may be a secret.
	MetaPaths = berth.MetaPrefix + "paths"
)

// Is reports whether the instance with this metadata stands for a name in proxy labels.
func Is(meta map[string]string) bool { return meta[MetaScheme] != "" }
