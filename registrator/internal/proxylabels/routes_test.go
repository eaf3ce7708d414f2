package proxylabels

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// read takes settings between " ; ". R stands for a Traefik router, ' for a backtick, and $ begins a variable.
func read(text string) []Route {
	labels := map[string]string{}
	var env []string
	for setting := range strings.SplitSeq(strings.NewReplacer("R.", "traefik.http.routers.", "'", "`").Replace(text), " ; ") {
		if variable, ok := strings.CutPrefix(setting, "$"); ok {
			env = append(env, variable)
			continue
		}
		name, value, _ := strings.Cut(setting, "=")
		labels[name] = value
	}
	routes, _ := Read(labels, Variables(env))
	return routes
}

// cases have the routes as SCHEME://HOST:PORT[PATHS]>BACKEND, without the parts that are empty.
var cases = [][2]string{
	{"R.a.rule=Host('Wiki.X.')", "wiki.x"},
	{`R.a.rule=host ( "a.x" )||HOST('b.x', 'c.x')`, "a.x b.x c.x"},
	{"traefik.HTTP.Routers.A.Rule=HostHeader('a.x') ; R.a.TLS=true", "https://a.x"},
	{"R.a.rule=Host('a.x') ||\n Host('b.x')\n", "a.x b.x"},
	{"R.a.rule=Host('a.x') && !(Host('b.x') || Host('c.x'))", "a.x"},
	{"R.a.rule=!!Host('a.x')", "a.x"},
	{"R.a.rule=Host('a.x') && Host('b.x')", ""},
	{"R.a.rule=Host('a.x') || Host('b.x') && PathPrefix('/api/')", "a.x b.x[/api]"},
	{"R.a.rule=(Host('a.x') || Host('b.x')) && (Path('/q') || Path('/p')) && Method('GET')", "a.x[/p /q] b.x[/p /q]"},
	{"R.a.rule=Host('a.x') && !PathPrefix('/api')", "a.x"},
	{"R.a.rule=Host('a.x') && PathPrefix('/') ; R.b.rule=Host('a.x') && Path('/admin')", "a.x"},
	{`R.a.rule=Header('X', 'Host("a.x")') || HostRegexp('b.x')`, ""},
	{"R.a.rule=Host('a.x'", ""},
	{"R.a.rule=Host('a.x') || Host('bücher.x') ; R.b.rule=Host('xn--bcher-kva.x') && Path('/ü')", "xn--bcher-kva.x[/ü]"},
	{"R.a.rule=Host('a.x') || Host('')", ""},
	{"R.a.rule=Host('a.x') || Host(b.x)", ""},
	{"R.a.rule=Host('a.x') | Host('b.x')", ""},
	{"R.a.rule=Host('a.x') ; traefik.enable=False", ""},
	{"R.a.rule=Host('a.x') ; traefik.enable=yes", ""},
	{"R.a.rule=Host('a.x') ; traefik.enable=1", "a.x"},
	{"R.a.rule=Host('a.x') ; R.a.tls=false", "a.x"},
	{"R.a.rule=Host('a.x') ; R.a.entrypoints=web, websecure", "https://a.x"},
	{"R.a.rule=Host('a.x') ; R.b.rule=Host('a.x') && Path('/p') ; R.b.tls.certresolver=le", "https://a.x[/p]"},
	{"R.a.rule=Host('a.x') ; traefik.http.services.s.loadbalancer.server.port=81", "a.x>81"},
	{"R.a.rule=Host('a.x') ; R.a.service=s ; traefik.http.services.s.loadbalancer.server.port=81 ; " +
		"traefik.http.services.t.loadbalancer.server.port=82", "a.x>81"},
	{"traefik.tcp.routers.a.rule=HostSNI('db.x') || HostSNI('*')", "tls://db.x"},
	{"traefik.http.middlewares.a.rule=Host('a.x') ; Traefik.http.routers.b.rule=Host('b.x')", ""},

	{"caddy=a.x, B.x c.x:8443 ; caddy.reverse_proxy={{upstreams http 81}}", "https://a.x>81 https://b.x>81 https://c.x:8443>81"},
	{"caddy_0=http://a.x ; caddy_12=b.x:80/p/* ; caddy_ingress_network=c.x ; caddy.email=d.x", "http://a.x http://b.x:80[/p]"},
	{`caddy="*.a.x" :80 {{ index .Names 0 }}.b.x`, "https://*.a.x https://{}.b.x"},
	{"caddy=a.x ; caddy.handle_path=/api/* ; caddy.handle_path.0_reverse_proxy={{upstreams}}", "https://a.x[/api]"},
	{"caddy=a.x ; caddy.@m.path=/p /q/* ; caddy.1_reverse_proxy_2=@m {{upstreams}}", "https://a.x[/p /q]"},
	{"caddy=*.x ; caddy.@w=host w.x ; caddy.handle=@w ; caddy.handle.reverse_proxy={{upstreams}}", "https://w.x"},
	{"caddy=*.x ; caddy.1_@w.host=v.x w.x ; caddy.1_@w.path=/p ; caddy.reverse_proxy=@w {{upstreams}}", "https://v.x[/p] https://w.x[/p]"},
	{"caddy=BÜcher.x", "https://xn--bcher-kva.x"},
	{"caddy=*.bücher.x ; caddy.@w=host w.bücher.x ; caddy.handle=@w", "https://w.xn--bcher-kva.x"},
	{"caddy=*.x ; caddy.tls.dns=provider secret", ""},
	{"caddy=a.x ; traefik.enable=false", "https://a.x"},

	{"$VIRTUAL_HOST=a.x, b.x,, ; $VIRTUAL_PORT=81 ; $VIRTUAL_PATH=/p/", "a.x[/p]>81 b.x[/p]>81"},
	{"$VIRTUAL_HOST=a.x ; $LETSENCRYPT_HOST=a.x", "https://a.x"},
	{"$VIRTUAL_HOST=a.x ; $ACME_HOST=a.x", "https://a.x"},
	{"$VIRTUAL_HOST=a.x ; $CERT_NAME=x ; $HTTPS_METHOD=nohttps", "http://a.x"},
	{"VIRTUAL_HOST=a.x", ""},
	{`$VIRTUAL_HOST=a.x ; $VIRTUAL_HOST_MULTIPORTS={b.x: , c.x: {"/p": {port: 81}}}`, "b.x c.x[/p]>81"},
	{"$VIRTUAL_HOST=a.x ; $VIRTUAL_HOST_MULTIPORTS=[", ""},
}

func TestRead(t *testing.T) {
	tidy := strings.NewReplacer(" ://", " ", ":0", "", "[]", "", ">0", "")
	for _, c := range cases {
		got := ""
		for _, r := range read(c[0]) {
			got += fmt.Sprintf(" %s://%s:%d%s>%d", r.Scheme, r.Host, r.Port, r.Paths, r.Backend)
		}
		if got = strings.TrimSpace(tidy.Replace(got)); got != c[1] {
			t.Errorf("%s\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, c := range cases {
		f.Add(c[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		routes := read(text)
		for i, r := range routes {
			if i > 0 && routes[i-1].Host >= r.Host || len(r.Paths) == 0 || !slices.IsSorted(r.Paths) {
				t.Errorf("route %d of %+v", i, routes)
			}
		}
	})
}

func TestFind(t *testing.T) {
	const plain, secure = "R.a.rule=Host('a.x')", "R.a.rule=Host('a.x') ; R.a.tls=true"
	at := func(image string, port, inner int) Listener {
		return Listener{Container: image, Image: image, Port: port, Inner: inner, Networks: "db web"}
	}
	apart := func(image string, port int) Listener { return Listener{Container: "apart", Image: image, Port: port} }
	for _, c := range []struct {
		labels    string
		listeners []Listener
		last      Listener
		want      string
	}{
		{labels: secure, want: "https://:443"},
		{labels: secure, listeners: []Listener{at("httpd", 80, 80)}, want: "https://:443"},
		{labels: plain, listeners: []Listener{at("own", 443, 8443), at("own", 80, 8000)}, want: "http://own:80"},
		{labels: plain, listeners: []Listener{at("own", 443, 8443)}, want: "https://own:443"},
		{labels: plain, listeners: []Listener{apart("httpd", 80)}, last: at("own", 443, 443), want: "https://:443"},
		{labels: secure, listeners: []Listener{apart("httpd", 443), at(traefik, 81, 80), at(traefik, 444, 443)}, want: "https://traefik:444"},
		{labels: secure, listeners: []Listener{at(traefik, 8080, 8080), at(traefik, 8443, 8443)}, want: "https://traefik:8443"},
		{labels: secure, listeners: []Listener{at(traefik, 0, 0)}, want: "https://traefik:443"},
		{labels: secure, listeners: []Listener{apart(traefik, 9443)}, want: "https://:443"},
		{labels: secure, listeners: []Listener{at(traefik, 9443, 443), at("own", 443, 443)}, want: "https://own:443"},
		{labels: secure, listeners: []Listener{at(traefik, 9443, 443)}, last: at("own", 443, 443), want: "https://:443"},
		{labels: secure, listeners: []Listener{at("own", 443, 443)}, last: at(traefik, 9443, 443), want: "https://own:443"},
		{labels: secure, listeners: []Listener{at("own", 443, 443)}, last: at(traefik, 443, 443), want: "https://own:443"},
		{labels: secure, listeners: []Listener{at(traefik, 444, 443)}, last: at(traefik, 443, 443), want: "https://traefik:444"},
		{labels: secure, listeners: []Listener{apart("httpd", 443)}, last: at(traefik, 444, 443), want: "https://:444"},
		{labels: secure, listeners: []Listener{apart(traefik, 443), at(traefik, 444, 443)}, want: "https://traefik:444"},
		{labels: secure, last: at(traefik, 444, 443), want: "https://:443"},
	} {
		r := read(c.labels)[0]
		r.Networks = []string{"web"}
		l := r.Find(c.listeners, c.last)
		if got := fmt.Sprintf("%s://%s:%d", r.SchemeAt(l), l.Container, l.Port); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
