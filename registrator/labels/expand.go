package labels

import (
	"strconv"
	"strings"
)

// variables are the values of $SERVICE_NAME and the like in checks and tags.
type variables map[string]string

func (b *builder) variables(in *Instance, a *accepted) variables {
	ip := ""
	if n, _ := b.network(a.port, b.net.Networks); n != nil {
		ip = n.IPv4.String()
		if !n.IPv4.IsValid() {
			ip = n.IPv6.String()
		}
	}
	return variables{
		"SERVICE_IP": in.Definition.Address, "SERVICE_PORT": strconv.Itoa(in.Definition.Port), "SERVICE_ID": in.Definition.ID,
		"SERVICE_NAME": in.Definition.Name, "CONTAINER_ID": b.c.ID, "CONTAINER_NAME": b.c.Name, "CONTAINER_IP": ip,
		"CONTAINER_PORT": strconv.Itoa(a.port.Number), "NODE": b.host.Node,
	}
}

// expand replaces $NAME and ${NAME} in one pass, the longest name first; $$ is a dollar sign.
// Unknown names stay as they are: a shell may know them.
func (v variables) expand(s string) string {
	if !strings.Contains(s, "$") {
		return s
	}
	var out strings.Builder
	for i := 0; i < len(s); {
		if s[i] != '$' || i+1 == len(s) {
			out.WriteByte(s[i])
			i++
			continue
		}
		rest := s[i+1:]
		if rest[0] == '$' {
			out.WriteByte('$')
			i += 2
			continue
		}
		if name, after, ok := strings.Cut(strings.TrimPrefix(rest, "{"), "}"); ok && rest[0] == '{' {
			if val, known := v[name]; known {
				out.WriteString(val)
				i = len(s) - len(after)
				continue
			}
		}
		name := v.longest(rest)
		if name == "" {
			out.WriteByte('$')
			i++
			continue
		}
		out.WriteString(v[name])
		i += 1 + len(name)
	}
	return out.String()
}

func (v variables) longest(s string) string {
	best := ""
	for name := range v {
		if len(name) > len(best) && strings.HasPrefix(s, name) {
			best = name
		}
	}
	return best
}

// splitWords splits a command line like a shell, with quotes and backslashes only.
func splitWords(s string) ([]string, error) {
	var out []string
	var cur strings.Builder
	var quote byte
	started := false
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case quote == '\'' && c != '\'':
			cur.WriteByte(c)
		case c == quote && quote != 0:
			quote = 0
		case quote == 0 && (c == '\'' || c == '"'):
			quote, started = c, true
		case c == '\\' && i+1 < len(s):
			i++
			cur.WriteByte(s[i])
			started = true
		case quote == 0 && (c == ' ' || c == '\t' || c == '\n'):
			if started {
				out = append(out, cur.String())
			}
			cur.Reset()
			started = false
		default:
			cur.WriteByte(c)
			started = true
		}
	}
	if quote != 0 {
		return nil, badValue(s, "a quote is not closed")
	}
	if started {
		out = append(out, cur.String())
	}
	return out, nil
}
