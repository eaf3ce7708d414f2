// Package tagtemplate runs the Go templates in tags, with the functions of gliderlabs/registrator. A container can
// supply a template, so every function has a limit on its result.
package tagtemplate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"text/template"
	tree "text/template/parse"

	"berth/internal/limits"
)

const templateBytes = 64 << 10

// Template is the option -tags: a plain list, or a template run on the engine's inspect object of each container.
type Template struct {
	text string
	t    *template.Template
}

// NoHTTP is the httpGet for which every URL is empty.
func NoHTTP(string) []byte { return nil }

// Parse parses text, unless it is plain. httpGet fetches a URL for the template.
func Parse(text string, httpGet func(url string) []byte) (*Template, error) {
	if !strings.Contains(text, "{{") {
		return &Template{text: text}, nil
	}
	t, err := template.New("tags").Funcs(templateFuncs(httpGet)).Parse(text)
	if err != nil {
		return nil, err
	}
	return &Template{text: text, t: t}, nil
}

// Run returns the tags for the inspect object dot.
func (t *Template) Run(dot any) (string, error) {
	if t.t == nil {
		return t.text, nil
	}
	return execTemplate(t.t, dot)
}

// RunUntrusted runs a container's own tags as a template. Loops, templates that call one another and httpGet are not
// allowed, so that it ends soon.
func RunUntrusted(text string, dot any) (string, error) {
	t, err := Parse(text, NoHTTP)
	if err != nil {
		return "", err
	}
	if t.t != nil {
		for _, x := range t.t.Templates() {
			if x.Tree == nil || x.Name() != t.t.Name() || !hasNoLoops(x.Root) {
				return "", errors.New("templates of containers may not use range, define, block or template")
			}
		}
	}
	return t.Run(dot)
}

// hasNoLoops reports whether nothing below n is repeated.
func hasNoLoops(n tree.Node) bool {
	switch n := n.(type) {
	case *tree.ListNode:
		if n == nil {
			return true
		}
		for _, x := range n.Nodes {
			if !hasNoLoops(x) {
				return false
			}
		}
	case *tree.IfNode:
		return hasNoLoops(n.List) && hasNoLoops(n.ElseList)
	case *tree.WithNode:
		return hasNoLoops(n.List) && hasNoLoops(n.ElseList)
	case *tree.RangeNode, *tree.TemplateNode:
		return false
	}
	return true
}

func execTemplate(t *template.Template, dot any) (out string, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("template: %v", p)
		}
	}()
	w := &limitedBuffer{left: templateBytes}
	if err := t.Execute(w, dot); err != nil {
		return "", err
	}
	return w.buf.String(), nil
}

// limitedBuffer fails when a template writes more than left.
type limitedBuffer struct {
	buf  bytes.Buffer
	left int
}

func (w *limitedBuffer) Write(p []byte) (int, error) {
	if len(p) > w.left {
		return 0, errors.New("the template's output is longer than 64 KiB")
	}
	w.left -= len(p)
	return w.buf.Write(p)
}

// templateFuncs are the functions of templates in gliderlabs/registrator.
func templateFuncs(httpGet func(url string) []byte) template.FuncMap {
	return template.FuncMap{
		"strSlice": strSlice,
		"sIndex": func(i int, s []string) string {
			if len(s) == 0 {
				return ""
			}
			return s[position(i, len(s), len(s)-1)]
		},
		"mIndex":  func(k string, m map[string]string) string { return m[k] },
		"toUpper": strings.ToUpper,
		"toLower": strings.ToLower,
		"replace": replaceLimited,
		"join": func(sep string, s []string) (string, error) {
			n := len(sep) * len(s)
			for _, x := range s {
				n += len(x)
			}
			if n > templateBytes {
				return "", errTooLong
			}
			return strings.Join(s, sep), nil
		},
		"split": splitLimited,
		"splitIndex": func(i int, sep, s string) string {
			parts := strings.Split(s, sep)
			return parts[position(i, len(parts), len(parts)-1)]
		},
		"matchFirstElement": matchFirst,
		"matchAllElements":  matchAll,
		"httpGet":           httpGet,
		"jsonParse":         jsonParse,
		// The built-in functions that can return more than they get.
		"printf":   printfLimited,
		"print":    limited(fmt.Sprint),
		"println":  limited(fmt.Sprintln),
		"html":     limited(template.HTMLEscaper),
		"js":       limited(template.JSEscaper),
		"urlquery": limited(template.URLQueryEscaper),
	}
}

// limited makes f fail when its arguments are too long, so that no chain of calls doubles a text
// again and again.
func limited(f func(...any) string) func(...any) (string, error) {
	return func(args ...any) (string, error) {
		if printedBytes(args) > templateBytes {
			return "", errTooLong
		}
		return f(args...), nil
	}
}

func printedBytes(args []any) (n int) {
	for _, a := range args {
		if n += len(fmt.Sprint(a)); n > templateBytes {
			break
		}
	}
	return n
}

// expandingVerb finds a verb with a width or precision of 100 or more, or with one from an argument.
var expandingVerb = regexp.MustCompile(`%[-+# .\d\[\]]*(?:[1-9]\d\d|\*)`)

// printfLimited is fmt.Sprintf with a limit on the result.
func printfLimited(format string, args ...any) (string, error) {
	if expandingVerb.MatchString(strings.ReplaceAll(format, "%%", "")) {
		return "", errors.New("the limit for a width or a precision is 99")
	}
	uses := 1 + strings.Count(format, "[") // an index can use an argument again
	if len(format)+uses*printedBytes(args) > templateBytes {
		return "", errTooLong
	}
	return fmt.Sprintf(format, args...), nil
}

var errTooLong = errors.New("the text is longer than 64 KiB")

// splitLimited is strings.Split with a limit on the parts, each of which takes 16 bytes.
func splitLimited(sep, s string) ([]string, error) {
	if err := limits.CheckCount("the result of split", strings.Count(s, sep)+1, limits.Tags); err != nil {
		return nil, err
	}
	return strings.Split(s, sep), nil
}

// replaceLimited is strings.Replace with a limit on the result.
func replaceLimited(n int, old, repl, s string) (string, error) {
	found := strings.Count(s, old)
	if n >= 0 {
		found = min(found, n)
	}
	if len(s)+found*len(repl) > templateBytes {
		return "", errTooLong
	}
	return strings.Replace(s, old, repl, n), nil
}

// position counts a negative i from the end of n items, and keeps it within 0 and last.
func position(i, n, last int) int {
	if i < 0 {
		i += n
	}
	return min(max(i, 0), last)
}

// strSlice is strSlice s a [b].
func strSlice(s string, bounds ...int) (string, error) {
	switch len(bounds) {
	case 1:
		return s[position(bounds[0], len(s), len(s)):], nil
	case 2:
		a, b := position(bounds[0], len(s), len(s)), position(bounds[1], len(s), len(s))
		if b < a {
			return "", nil
		}
		return s[a:b], nil
	}
	return "", errors.New("strSlice: want a string and one or two positions")
}

func matchFirst(expr string, list []string) (string, error) {
	found, err := matchAll(expr, list)
	if len(found) == 0 {
		return "", err
	}
	return found[0], nil
}

func matchAll(expr string, list []string) ([]string, error) {
	re, err := limits.Regexp(expr)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, s := range list {
		if re.MatchString(s) {
			out = append(out, s)
		}
	}
	return out, nil
}

// jsonParse returns the value at path in a JSON document; the keys of path are separated by "::".
func jsonParse(doc []byte, path string) string {
	var v any
	if json.Unmarshal(doc, &v) != nil {
		return ""
	}
	for _, key := range strings.Split(path, "::") {
		m, ok := v.(map[string]any)
		if !ok {
			return ""
		}
		v = m[key]
	}
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	}
	b, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(b)
}
