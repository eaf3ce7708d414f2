package serviceurl

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/internal/text/plain"
)

// Agent is where the programs that run a snippet find the agent.
type Agent struct {
	DNS      netip.AddrPort // not valid if DNS is off
	HTTP     netip.AddrPort // not valid if the API has only a Unix socket
	HTTPS    bool           // HTTP is served with TLS
	Resolver bool           // the host's resolver sends its queries to the agent
	Bridges  *berth.Bridges // of its engine; nil if it has none
}

// Snippet is a command or a piece of configuration with which a program uses a service.
type Snippet struct {
	Program string
	Text    string `json:",omitempty"` // "" if the program cannot use the service; Note then says why
	Note    string
}

// ordinaryName matches the names that cannot add directives to a configuration file.
var ordinaryName = regexp.MustCompile(`^\w[\w.-]*$`)

// snippetWriter writes the snippets of a service for the programs of the agent's host.
type snippetWriter struct {
	*service
	host        *view
	advice      Client
	links       []Link
	short, zone string // web and service.consul
}

func (s *service) snippets(host *view, advice Client, links []Link) []Snippet {
	short, domain, _ := strings.Cut(s.Name, ".service.")
	w := snippetWriter{service: s, host: host, advice: advice, links: links, short: short, zone: "service." + domain}
	if s.proxied {
		return w.proxiedSnippets()
	}
	first := s.all[0].Service
	ordinary, dns := ordinaryName.MatchString(s.Name), s.Agent.DNS.IsValid()
	tcp := protocol(first) == "tcp" && first.Port != 0
	var list []Snippet
	if tcp {
		list = append(list, w.curl())
	}
	if dns {
		list = append(list, w.dig())
	}
	if !ordinary {
		return list
	}
	if tcp && dns {
		list = append(list, w.haproxy(), w.nginx())
	}
	if tcp && s.Agent.HTTP.IsValid() {
		list = append(list, w.traefik())
	}
	return append(list, compose(s.all, s.Agent.Bridges)...)
}

// httpCaveat is for the snippets that work only with HTTP.
func (w snippetWriter) httpCaveat() string {
	if w.scheme != "" {
		return ""
	}
	return " This assumes that the service speaks HTTP, which neither its port, its tags nor its checks show."
}

func (w snippetWriter) curl() Snippet {
	scheme := cmp.Or(w.scheme, "http")
	byName := shellURL(URL(scheme, hostPort(w.Name, w.advice.Port)))
	if w.proxied {
		byName = shellURL(w.advice.URL)
	}
	usable := where(w.host.srv, func(t target) bool { return w.route(t).Avoid == "" })
	named := w.advice.Port != 0 && ordinaryName.MatchString(w.Name)
	var args, note string
	switch {
	case w.Agent.Resolver && w.hasBetterURL():
		note = "Calls the service by its host name."
		if w.links[0].Via == ViaGateway {
			note = "Calls the service through the gateway."
		}
		return Snippet{Program: "curl", Text: "curl " + shellURL(w.links[0].URL), Note: note}
	case len(w.all) > 0 && w.all[0].Service.Name == GatewayService:
		return Snippet{Program: "curl", Note: "The gateway serves only the names in its own domain: call a service behind it."}
	case named && w.Agent.Resolver:
		args, note = byName, "Calls the service by its name."
	case named:
		args = "--connect-to " + shellURL("::"+hostPort(w.host.a[0].Address, w.advice.Port)) + " " + byName
		note = "Calls one healthy instance. Where berth is the resolver, as after berth init, leave out --connect-to " +
			"and its address."
	case len(usable) > 0:
		args = shellURL(URL(scheme, usable[0].hostPort()))
		note = "Calls one healthy instance at its present address, which a redeploy may change."
	default:
		return Snippet{Program: "curl", Note: cmp.Or(w.advice.Why, "No instance has an address and a port to call.")}
	}
	if len(w.links) > 1 { // the caveat of an only URL stands beside that
		note = strings.TrimSpace(note + " " + w.caveat(Link{URL: w.advice.URL, Via: ViaService, Host: w.Name}))
	}
	return Snippet{Program: "curl", Text: "curl " + args, Note: note + w.httpCaveat()}
}

// hasBetterURL reports whether the best URL is one for curl, with another name than the service's.
func (w snippetWriter) hasBetterURL() bool {
	return len(w.links) > 0 && w.links[0].Host != w.Name && !IsWildcard(w.links[0].Host) && isWeb(w.links[0].URL)
}

// shellURL is plain.Shell, but needs no quotes for a colon.
func shellURL(url string) string {
	if rest := strings.ReplaceAll(url, ":", ""); plain.Shell(rest) == rest {
		return url
	}
	return plain.Shell(url)
}

func (w snippetWriter) digCommand() string {
	text := "dig +short @" + w.Agent.DNS.Addr().String()
	if port := w.Agent.DNS.Port(); port != 53 {
		text += fmt.Sprint(" -p ", port)
	}
	if !ordinaryName.MatchString(w.Name) {
		text += " -q" // or else dig takes a name that begins with -, + or @ for an option or a server
	}
	return text
}

func (w snippetWriter) dig() Snippet {
	return Snippet{
		Program: "dig", Text: w.digCommand() + " " + plain.Shell(w.Name) + " SRV",
		Note: "Lists the healthy instances. The third number of each line is the port.",
	}
}

const haproxyConfig = `resolvers berth
  nameserver berth %[1]s
  accepted_payload_size 8192

listen %[2]s
  bind :8000
  mode %[4]s
  timeout connect 2s
  timeout client 1m
  timeout server 1m
  server-template %[2]s %[5]d _%[2]s._tcp.%[3]s resolvers berth init-addr none check`

func (w snippetWriter) haproxy() Snippet {
	mode := "tcp"
	if w.scheme == "http" {
		mode = "http"
	}
	slots := max(20, 2*len(w.all)) // a redeploy runs the old and the new instances together
	return Snippet{
		Program: "HAProxy", Text: fmt.Sprintf(haproxyConfig, w.Agent.DNS, w.short, w.zone, mode, slots),
		Note: "Add this to haproxy.cfg. Port 8000 then leads to the healthy instances, whatever their ports are.",
	}
}

// Only with a variable in proxy_pass does nginx look the name up again after its start.
const nginxByA = `server {
  listen 8000;
  resolver %s;
  location / {
    set $backend %s;
    proxy_pass %s://$backend:%d;
  }
}`

const nginxBySRV = `upstream %[2]s {
  zone %[2]s 64k;
  resolver %[1]s;
  server %[3]s service=%[2]s resolve;
}
server {
  listen 8000;
  location / {
    proxy_pass %[4]s://%[2]s;
  }
}`

func (w snippetWriter) nginx() Snippet {
	resolver, scheme := w.Agent.DNS.String(), cmp.Or(w.scheme, "http")
	if !slices.ContainsFunc(w.host.all, func(t target) bool { return strings.Contains(t.Address, ":") }) {
		resolver += " ipv6=off"
	}
	text := fmt.Sprintf(nginxByA, resolver, w.Name, scheme, w.advice.Port)
	note := "Save this as /etc/nginx/conf.d/" + w.short + ".conf. Port 8000 then leads to the healthy instances."
	if w.advice.Port == 0 {
		text = fmt.Sprintf(nginxBySRV, resolver, w.short, w.zone, scheme)
		note += " Their ports come from SRV records, which needs nginx 1.27.3 or newer."
	}
	return Snippet{Program: "nginx", Text: text, Note: note + w.httpCaveat()}
}

const traefikConfig = `providers:
  consulCatalog:
    exposedByDefault: false
    watch: true
    endpoint:
      address: %q`

func (w snippetWriter) traefik() Snippet {
	text := fmt.Sprintf(traefikConfig, w.Agent.HTTP)
	if w.Agent.HTTPS {
		text += "\n      scheme: https"
	}
	if w.Datacenter != "" {
		text += fmt.Sprintf("\n      datacenter: %q", w.Datacenter)
	}
	note := "Add this to traefik.yml, and give the containers the label traefik.enable=true. Traefik then serves " +
		"them under the host name " + w.short + ". With ACLs, the endpoint also needs a token."
	if len(w.Standbys) > 0 {
		note += " Traefik reads this datacenter's catalog instead of DNS, so it does not fail over."
	}
	return Snippet{Program: "Traefik", Text: text, Note: note}
}
