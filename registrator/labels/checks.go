package labels

import (
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth/internal/text/spelling"

	"berth"
)

const (
	checkIntervalDefault = 10 * time.Second
	checkTimeoutDefault  = 10 * time.Second
	checkIntervalMin     = time.Second
	checkIntervalMax     = time.Hour
	deregisterAfterMin   = time.Minute
	lastCheckIndex       = 9
)

// checks adds the checks that keys ask for: CHECK_HTTP, then CHECK_2_HTTP to CHECK_9_HTTP.
func (b *builder) checks(in *Instance, vars variables) {
	for n := 1; n <= lastCheckIndex; n++ {
		prefix := checkPrefix(n)
		cb := checkBuilder{b: b, in: in, vars: vars, prefix: prefix}
		if b.checkN >= maxChecks {
			if b.keys.hasPrefix(prefix) {
				b.keys.unusable(tooManyChecks)
			}
			return
		}
		c := cb.build(n)
		if c == nil {
			continue
		}
		b.checkN++
		c.ID = "service:" + in.Definition.ID
		if n > 1 {
			c.ID += ":" + strconv.Itoa(n)
		}
		c.ServiceID = in.Definition.ID
		if c.Passive {
			in.Heartbeat = c
		} else {
			in.Definition.Checks = append(in.Definition.Checks, c)
		}
	}
}

// checkBuilder makes one check of one service.
type checkBuilder struct {
	b      *builder
	in     *Instance
	vars   variables
	prefix string
	c      berth.CheckDefinition
}

func (cb *checkBuilder) get(field string) string {
	st := cb.b.keys.find(cb.in.port, cb.prefix+field)
	if st == nil {
		return ""
	}
	st.read = true
	return strings.TrimSpace(st.value)
}

func (cb *checkBuilder) drop(field, value, why string) { cb.b.keys.reject(cb.prefix+field, value, why) }

// isSet reports whether a flag is on: any text but "no" and the like; in the profile registrator any text.
func (cb *checkBuilder) isSet(field string) bool {
	v := cb.get(field)
	yes, known := spelling.YesNo(v)
	return v != "" && (cb.b.keys.compat || !known || yes)
}

func (cb *checkBuilder) build(n int) *berth.CheckDefinition {
	st := cb.b.keys.checkType(cb.in.port, n)
	if st == nil || !cb.kind(strings.TrimPrefix(st.field, cb.prefix)) {
		// A check that is refused or switched off takes its settings with it.
		if st != nil || slices.ContainsFunc(checkTypes, func(key string) bool { return cb.b.keys.find(cb.in.port, cb.prefix+key) != nil }) {
			for field := range checkKeys {
				cb.get(strings.TrimPrefix(field, "check_"))
			}
		}
		return nil
	}
	c := &cb.c
	c.ForeignTargets = cb.b.opts.AllowForeignTargets
	cb.timing()
	switch s := cb.get("initial_status"); s {
	case berth.StatusPassing, berth.StatusWarning, berth.StatusCritical:
		c.Status = s
	case "":
	default:
		cb.drop("initial_status", s, "want passing, warning or critical")
	}
	c.Name, c.Notes = cb.get("name"), cb.get("notes")
	if c.Name == "" {
		c.Name = "Service '" + cb.in.Definition.Name + "' check"
	}
	c.SuccessBeforePassing = cb.count("success_before_passing")
	c.FailuresBeforeCritical = cb.count("failures_before_critical")
	c.FailuresBeforeWarning = cb.count("failures_before_warning")
	if c.FailuresBeforeWarning > c.FailuresBeforeCritical {
		cb.drop("failures_before_warning", cb.get("failures_before_warning"), "more than failures_before_critical")
		c.FailuresBeforeWarning = 0
	}
	return c
}

func (cb *checkBuilder) count(field string) int {
	v := cb.get(field)
	if v == "" {
		return 0
	}
	n, err := strconv.ParseUint(v, 10, 16)
	if err != nil {
		cb.drop(field, v, "want a number")
	}
	return int(n)
}

// kind sets up a check of one of checkTypes.
func (cb *checkBuilder) kind(key string) bool {
	switch value := cb.get(key); key {
	case "http", "https":
		return cb.http(key, value)
	case "cmd":
		return cb.cmd(value)
	case "script":
		return cb.script(value)
	case "ttl":
		return cb.ttl(value)
	case "tcp":
		ok := cb.connect(key, value, &cb.c.TCP)
		cb.c.Backend = cb.b.behind(cb.c.TCP)
		return ok
	case "udp":
		return cb.connect(key, value, &cb.c.UDP)
	case "grpc":
		return cb.grpc(value)
	default:
		return cb.exec(key, value)
	}
}

// addr is where a check over proto connects to. ok is false when it may not connect anywhere.
func (cb *checkBuilder) addr(field, value, proto string) (addr string, ok bool) {
	to, why := cb.b.checkTarget(cb.in, proto)
	if why != "" {
		cb.drop(field, value, why)
	}
	return to.String(), why == ""
}

// request sets the method and the body of an HTTP check. Only the operator can allow requests that change something.
func (cb *checkBuilder) request(scheme string) bool {
	c := &cb.c
	c.Method, c.Body = strings.ToUpper(cb.get(scheme+"_method")), cb.get("body")
	harmless := c.Method == "" || c.Method == "GET" || c.Method == "HEAD"
	switch {
	case cb.b.opts.AllowCheckMethods:
	case !harmless:
		cb.drop(scheme+"_method", c.Method, "checks in labels send GET or HEAD only (allow_check_methods)")
		return false
	case c.Body != "":
		cb.drop("body", c.Body, "checks in labels send no body (allow_check_methods)")
		return false
	}
	return true
}

func (cb *checkBuilder) http(scheme, value string) bool {
	c := &cb.c
	url, why := cb.url(scheme, cb.vars.expand(value))
	if why != "" {
		cb.drop(scheme, value, why)
		return false
	}
	if !cb.request(scheme) {
		return false
	}
	c.HTTP = url
	c.DisableRedirects = cb.isSet("disable_redirects")
	accepted := berth.StatusList{cb.get("accept_status")}
	if statuses, err := accepted.Parse(); err != nil { // The check stays, because an instance without it would pass.
		cb.drop("accept_status", accepted[0], err.Error())
	} else if len(statuses) > 0 {
		c.AcceptStatus = accepted
	}
	if h := cb.get("header"); h != "" {
		c.Header = cb.header(h)
	}
	if strings.HasPrefix(url, "https:") {
		c.TLSSkipVerify, c.TLSServerName = cb.isSet("tls_skip_verify"), cb.get("tls_server_name")
	}
	return true
}

// header reads a JSON object whose values are strings or lists of strings.
func (cb *checkBuilder) header(text string) map[string][]string {
	var raw map[string]any
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		cb.drop("header", text, "want a JSON object: "+err.Error())
		return nil
	}
	out := map[string][]string{}
	for k, v := range raw {
		switch v := v.(type) {
		case string:
			out[k] = []string{v}
		case []any:
			for _, x := range v {
				if s, ok := x.(string); ok {
					out[k] = append(out[k], s)
				}
			}
		default:
			cb.drop("header", text, "values are strings or lists of strings")
		}
	}
	return out
}

// otherPort is where a TCP or UDP check connects to: the service itself, unless the value names another port of the
// container, or another host where that is allowed.
func (cb *checkBuilder) otherPort(proto, value string) (string, bool) {
	if _, known := spelling.YesNo(value); known || cb.b.keys.compat {
		return cb.addr(proto, value, proto)
	}
	value = cb.vars.expand(value)
	host, text := cb.in.Definition.Address, strings.TrimPrefix(value, ":")
	if strings.Contains(text, ":") {
		host, text, _ = net.SplitHostPort(value)
	}
	port, ok := portNumber(text)
	if !ok || host == "" {
		cb.drop(proto, value, "want true, a port or host:port")
		return "", false
	}
	ip := ParseAddr(host)
	if !ip.IsValid() && cb.b.opts.AllowForeignTargets {
		return hostPort(host, port), true // the agent judges the address behind the name
	}
	to, why := cb.b.siblingSocket(cb.in, Socket{ip, Port{port, proto}})
	if why == "" {
		return to.String(), true
	}
	st := cb.b.keys.find(cb.in.port, cb.prefix+proto)
	if right := cb.b.connectValue(cb.in, Port{port, proto}); right != "" && right != value &&
		(host == cb.in.Definition.Address || cb.meansContainer(host)) {
		why = cb.b.keys.suggest(st, hostPort(host, port)+" does not lead to the container", st.rewritten(st.name, right))
	}
	cb.drop(proto, value, why)
	return "", false
}

func (cb *checkBuilder) connect(proto, value string, addr *string) (ok bool) {
	*addr, ok = cb.otherPort(proto, value)
	return ok
}

func (cb *checkBuilder) grpc(value string) bool {
	c := &cb.c
	addr, ok := cb.addr("grpc", value, "tcp")
	if !ok {
		return false
	}
	c.GRPC = addr
	if _, known := spelling.YesNo(value); !known && !cb.b.keys.compat {
		c.GRPC += "/" + strings.TrimPrefix(value, "/")
	}
	if cb.isSet("grpc_use_tls") {
		c.GRPCUseTLS = true
		c.TLSSkipVerify, c.TLSServerName = cb.isSet("tls_skip_verify"), cb.get("tls_server_name")
	}
	return true
}

func (cb *checkBuilder) ttl(value string) bool {
	d, err := parseDuration(value)
	if err != nil || d == 0 {
		cb.drop("ttl", value, "want a duration above 0")
		return false
	}
	switch from := cb.get("ttl_from"); from {
	case "docker":
		cb.c.Passive, cb.c.Type = true, berth.CheckTTL
		return true
	case "":
	default:
		cb.drop("ttl_from", from, "want docker")
	}
	cb.c.TTL = berth.Duration(d)
	return true
}

// script runs a command on the host, which only the operator can allow.
func (cb *checkBuilder) script(value string) bool {
	if !cb.b.opts.AllowScriptChecks {
		cb.drop("script", value, "script checks on the host are off; use SERVICE_CHECK_DOCKER, or allow_script_checks")
		return false
	}
	cb.c.ScriptArgs = cb.words("script", value)
	return len(cb.c.ScriptArgs) > 0
}

// words splits a command line; nil when that is not possible.
func (cb *checkBuilder) words(field, value string) []string {
	words, err := splitWords(value)
	if err != nil || len(words) == 0 {
		cb.drop(field, value, "not a command line: a quote is not closed, or it is empty")
		return nil
	}
	for i := range words {
		words[i] = cb.vars.expand(words[i])
	}
	return words
}

// cmd: gliderlabs/registrator ran a program of the host that entered the container. exec has the same result.
func (cb *checkBuilder) cmd(value string) bool { return cb.inContainer("cmd", value, "/bin/sh") }

func (cb *checkBuilder) exec(field, value string) bool {
	shell := cb.get("shell")
	if s := cb.get("docker_shell"); s != "" {
		shell = s
	}
	if shell == "" {
		shell = "/bin/sh"
	}
	return cb.inContainer(field, value, shell)
}

func (cb *checkBuilder) inContainer(field, value, shell string) bool {
	if !*cb.b.opts.AllowExecChecks {
		cb.drop(field, value, "checks inside containers are off (allow_exec_checks)")
		return false
	}
	cb.c.DockerContainerID, cb.c.ScriptArgs = cb.b.c.ID, []string{shell, "-c", cb.vars.expand(value)}
	if shell == "none" {
		cb.c.ScriptArgs = cb.words(field, value)
	}
	return len(cb.c.ScriptArgs) > 0
}

// timing sets the interval, the timeout, and after how long a critical service is removed.
func (cb *checkBuilder) timing() {
	c := &cb.c
	if c.TTL == 0 && !c.Passive {
		iv := cb.duration("interval", checkIntervalDefault)
		iv = min(max(iv, checkIntervalMin), checkIntervalMax)
		c.Interval = berth.Duration(iv)
		if t := cb.duration("timeout", 0); t > 0 {
			c.Timeout = berth.Duration(min(t, checkIntervalMax))
		} else {
			c.Timeout = berth.Duration(min(checkTimeoutDefault, iv))
		}
	}
	if d := cb.duration("deregister_after", 0); d > 0 {
		c.DeregisterCriticalServiceAfter = berth.Duration(max(d, deregisterAfterMin))
	}
}

func (cb *checkBuilder) duration(field string, def time.Duration) time.Duration {
	v := cb.get(field)
	if v == "" {
		return def
	}
	d, err := parseDuration(v)
	if err != nil {
		cb.drop(field, v, "want a duration such as 10s or a number of seconds")
		return def
	}
	return d
}
