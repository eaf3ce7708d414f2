package labels

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth/internal/text/spelling"
	"berth/registrator/internal/secrets"
)

// reportValues reports the values for an instance that berth takes as they are, although they are hardly meant so.
func (b *builder) reportValues(in *Instance) {
	for _, field := range b.keys.fields {
		_, key, isCheck := splitCheck(field)
		if !isCheck && field != "port" && field != "name" && field != "tags" {
			continue
		}
		st := b.keys.find(in.port, field)
		if st == nil || !st.forBerth() || isCheck && !st.read {
			continue
		}
		name, why, right := st.name, "", ""
		switch value := strings.TrimSpace(st.value); {
		case isCheck:
			why, right = b.checkValue(in, key, value)
		case field == "port":
			if why, right = b.advertisedPort(in, st); len(b.out.Instances) > 1 {
				name = keyName(scope{lo: in.port.Number, hi: in.port.Number}, field)
			}
		case !b.keys.compat:
			why, right = listValue(field, value)
		}
		switch {
		case right != "":
			b.keys.correct(st, why, st.rewritten(name, right))
		case why != "":
			b.keys.correct(st, why, suggestion{})
		}
	}
}

var (
	jsonList      = regexp.MustCompile(`^\[.*]$`)
	furtherLabel  = regexp.MustCompile(`[,; ]+(` + KeyPrefix + `\w+)=`)
	serviceDomain = regexp.MustCompile(`\.service\.[\w.-]*`)
)

// listValue says why the value of NAME or TAGS has more than names or tags, and returns the right one if that is certain.
func listValue(field, value string) (why, right string) {
	if m := furtherLabel.FindStringSubmatch(value); m != nil {
		return "the value contains another label, " + cut(m[1], maxHintedName) + ", which needs an entry of its own", ""
	}
	if jsonList.MatchString(value) {
		return "a list has only commas", withoutBrackets(field, value)
	}
	if field == "name" && serviceDomain.MatchString(value) {
		return "the name goes without its domain", serviceDomain.ReplaceAllString(value, "")
	}
	return "", ""
}

// withoutBrackets returns the items of ["a", "b"], ['a', 'b'] or [a, b] as a list; "" if any would change.
func withoutBrackets(field, value string) string {
	if inner := value[1 : len(value)-1]; !strings.ContainsAny(inner, `"'[]`) {
		return strings.ReplaceAll(strings.TrimSpace(inner), ", ", ",")
	}
	if !strings.ContainsAny(value, `"\`) {
		value = strings.ReplaceAll(value, "'", `"`)
	}
	var items, escaped []string
	if json.Unmarshal([]byte(value), &items) != nil {
		return ""
	}
	for _, item := range items {
		escaped = append(escaped, strings.ReplaceAll(item, ",", `\,`))
	}
	list := strings.Join(escaped, ",")
	if !slices.Equal(splitList(unquoteValue(field, list)), items) {
		return ""
	}
	return list
}

// advertisedPort returns the right value for the key PORT, if st has that of the other side of the mapping. With an
// address of the user's choice, any port may be right.
func (b *builder) advertisedPort(in *Instance, st *setting) (why, right string) {
	def, bound := &in.Definition, b.bindings(in.port)
	if len(bound) == 0 || b.keys.firstOf(in.port, "ip", "address") != "" {
		return "", ""
	}
	asBound := slices.ContainsFunc(bound, func(s Socket) bool { return s.Port.Number == def.Port })
	switch own := b.atOwnAddress(in); {
	case own && asBound && def.Port != in.port.Number && !b.opts.IPFromContainer:
		return st.value + " is the host's port, but the address is the container's", strconv.Itoa(in.port.Number)
	case !own && !asBound && def.Port == in.port.Number:
		return st.value + " is the container's port, but the address is the host's " +
			"(if that is right, add " + keyName(st.scope, "ip") + "=host)", strconv.Itoa(bound[0].Port.Number)
	}
	return "", ""
}

var (
	leadingPort = regexp.MustCompile(`^([0-9]+)(/.*)?$`)
	localPort   = regexp.MustCompile(`(?:^|localhost|127\.0\.0\.1)[: ]([0-9]+)\b`)
	pathInWords = regexp.MustCompile(`^[A-Za-z]+ .*/`)
	// plainGet matches a request or a command that says no more than its path or URL.
	plainGet = regexp.MustCompile(`^(?:(?i:get)|(?:curl|wget)(?: -[fsSLq]+| -q?O ?-| --(?:fail|silent|quiet|spider))*) +` +
		`["']?([^ "']*/[^ "']*)["']?(?: HTTP/1\.[01]| \|\| exit 1)?$`)
)

// checkValue returns the right value for a key of a check, if the given one mistakes a port or a path.
func (b *builder) checkValue(in *Instance, key, value string) (why, right string) {
	if secrets.HasCredentials(value) {
		return "", ""
	}
	isHTTP := key == "http" || key == "https"
	if yes, _ := spelling.YesNo(value); yes && isHTTP {
		return "the value is a path", "/"
	}
	if isHTTP && pathInWords.MatchString(value) {
		if m := plainGet.FindStringSubmatch(value); m != nil {
			right = m[1]
		}
		return "the value is only a path or a URL", right
	}
	if m := leadingPort.FindStringSubmatch(value); m != nil {
		sc, isHosts := b.innerScope(portScope(m[1]))
		switch {
		case !isHosts && !b.ownsPort(sc):
		case isHosts && (key == "tcp" || key == "udp") && b.atOwnAddress(in):
			return m[1] + " is the host's port", b.connectValue(in, Port{sc.lo, key})
		case key == "grpc" && m[2] == "":
			if sc.covers(in.port) {
				right = "true"
			}
			return "the value is a gRPC service, not a port", right
		case !isHTTP:
		case sc.covers(in.port):
			return "the value is a path, not a port", "/" + strings.TrimPrefix(m[2], "/")
		default:
			return "the value is a path, not a port", key + "://localhost:" + sc.String() + m[2]
		}
	}
	at := localPort.FindStringSubmatchIndex(value)
	if at == nil || !isHTTP && key != "cmd" && key != "docker" && key != "docker_script" {
		return "", ""
	}
	port := value[at[2]:at[3]]
	inner, isHosts := b.innerScope(portScope(port))
	translated := isHTTP && port == strconv.Itoa(in.Definition.Port) // see urlTarget
	if isHosts && !translated && !b.ownsPort(portScope(port)) {
		return port + " is the host's port", value[:at[2]] + inner.String() + value[at[3]:]
	}
	return "", ""
}

func portScope(text string) scope {
	n, _ := portNumber(text)
	return scope{lo: n, hi: n}
}
