package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// envPrefix begins every variable that sets a key.
const envPrefix = "BERTH_"

// otherVars are variables of the client commands, of the Compose file and of the tests.
var otherVars = []string{
	"HTTP_ADDR", "HTTP_TOKEN", "HTTP_TOKEN_FILE", "HTTP_AUTH", "HTTP_SSL", "HTTP_SSL_VERIFY", "CACERT", "CAPATH",
	"CLIENT_CERT", "CLIENT_KEY", "TLS_SERVER_NAME", "DNS_ADDR", "JOIN_TOKEN", "JOIN_TOKEN_FILE", "ROOT",
}

// envName is the variable that sets a key.
func envName(key string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// environment reads BERTH_<KEY> for every key, and whole documents from BERTH_LOCAL_CONFIG and (as in Consul's images)
// CONSUL_LOCAL_CONFIG.
func (g *Given) environment(environ []string) {
	byName := map[string]*option{}
	var names []string
	for _, o := range g.table.options {
		if o.fromText() {
			byName[envName(o.key)] = o
			names = append(names, envName(o.key))
		}
	}
	layer := values{}
	for _, variable := range environ {
		name, text, _ := strings.Cut(variable, "=")
		o := byName[name]
		switch {
		case name == envPrefix+"LOCAL_CONFIG" || name == "CONSUL_LOCAL_CONFIG":
			g.text("environment variable "+name, "", []byte(text))
		case text == "": // as compose files leave a variable that has no value
		case o == nil:
			g.unknownVar(name, names)
		default:
			v := reflect.New(stored(o.typ)).Elem()
			if err := o.text(v, o.translate(text)); err != nil {
				g.problems = append(g.problems, fmt.Sprintf("environment variable %s: %v", name, err))
			}
			layer[o.key] = v
		}
	}
	g.add(layer)
}

// translate changes the text of an alias into the text for its key.
func (o *option) translate(text string) string {
	if o.alias != nil && o.alias.Text != nil {
		return o.alias.Text(text)
	}
	return text
}

func (g *Given) unknownVar(name string, names []string) {
	rest, ok := strings.CutPrefix(name, envPrefix)
	if !ok || strings.HasPrefix(rest, "REQUIRE_") || strings.HasPrefix(rest, "TEST_") || slices.Contains(otherVars, rest) {
		return
	}
	hint := ""
	if near := nearest(name, names); near != "" {
		hint = ", did you mean " + near + "?"
	}
	g.Warnings = append(g.Warnings, fmt.Sprintf("environment variable %s is not known%s", name, hint))
}
