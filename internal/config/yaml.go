package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"gopkg.in/yaml.v3"
)

func (d *decoder) yamlDocument(text []byte, into values) {
	n := d.parseYAML(text)
	if n == nil || isNull(n) {
		return
	}
	if n.Kind != yaml.MappingNode {
		d.fail(n.Line, "a configuration file is a mapping of keys to values, this is %s%s", kindName(n), hclHint(text))
		return
	}
	if d.checkUnquoted(n, false); len(d.problems) == 0 {
		d.section(n, place{table: d.table, values: into}, 0)
	}
}

// parseYAML returns nil for an empty text, and after an error. A second document is an error: the
// text is two files in one, or has a brace too many.
func (d *decoder) parseYAML(text []byte) *yaml.Node {
	if !d.probeAliases(text) {
		return nil
	}
	switch root, second, err := yamlRoots(text); {
	case err != nil:
		d.syntax(text, err)
	case second != nil:
		d.fail(second.Line, "a second document starts here; a configuration file is one")
	case root != nil && d.checkAliases(root):
		return root
	}
	return nil
}

// yamlRoots returns the content of the first document, and of the next that is not empty.
func yamlRoots(text []byte) (first, second *yaml.Node, err error) {
	for dec := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		switch err := dec.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return first, nil, nil
		case err != nil:
			return nil, nil, err
		case len(doc.Content) == 0:
		case first == nil:
			first = doc.Content[0]
		case doc.Content[0].Tag != "!!null":
			return first, doc.Content[0], nil
		}
	}
}

func (d *decoder) syntax(text []byte, err error) {
	msg := strings.TrimPrefix(err.Error(), "yaml: ")
	var te *yaml.TypeError
	if errors.As(err, &te) {
		msg = strings.Join(te.Errors, "; ")
	}
	if strings.HasSuffix(msg, "cannot start any token") {
		msg += ": indent with spaces and not tabs, remove Markdown's ```, and quote @ and %"
	}
	if rest, ok := strings.CutPrefix(msg, "line "); ok {
		if line, what, ok := strings.Cut(rest, ": "); ok {
			d.problems = append(d.problems, fmt.Sprintf("%s:%s: %s%s", d.name, line, what, hclHint(text)))
			return
		}
	}
	d.problems = append(d.problems, fmt.Sprintf("%s: %s%s", d.name, msg, hclHint(text)))
}

// hclHint returns what to do if text looks like HCL.
func hclHint(text []byte) string {
	if startsLikeHCL(text) {
		return " (this looks like HCL: give the file the extension .hcl)"
	}
	return ""
}
