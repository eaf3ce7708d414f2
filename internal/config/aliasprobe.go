package config

import (
	"bytes"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// probeAliases refuses a text whose beginning already exceeds the limits of checkAliases. yaml.v3 returns only whole
// trees, and one with millions of aliases takes a gigabyte. An asterisk may also stand in a string or a comment, so
// the asterisks only choose where to cut, and yaml.v3 finds the aliases among them.
func (d *decoder) probeAliases(text []byte) bool {
	if !bytes.ContainsRune(text, '&') {
		return true
	}
	asterisks, limit := 0, maxAliasValues+1
	for i, c := range text {
		if c != '*' {
			continue
		}
		if asterisks++; asterisks <= limit {
			continue
		}
		limit *= 2
		for _, root := range parseBeginning(text[:i]) {
			if root != nil && !d.checkAliases(root) {
				return false
			}
		}
	}
	return true
}

// closers has, by yaml.v3's error, the text that ends what is still open. None of them adds an alias.
var closers = map[string]string{
	"did not find expected ',' or ']'":   "\n]",
	"did not find expected ',' or '}'":   "\n}",
	"did not find expected node content": "\nx",
	"could not find expected ':'":        ":",
	"found unexpected end of stream":     `" #'`, // ends a string in either kind of quotes
}

// maxClosers exceeds the depth of every option.
const maxClosers = 10

// parseBeginning returns yamlRoots of a text that was cut before a value, or nil if it cannot be completed.
func parseBeginning(text []byte) []*yaml.Node {
	text = append(slices.Clip(text), 'x')
	for range maxClosers {
		first, second, err := yamlRoots(text)
		if err == nil {
			return []*yaml.Node{first, second}
		}
		parts := strings.Split(err.Error(), ": ")
		closer, known := closers[parts[len(parts)-1]]
		if !known {
			break
		}
		text = append(text, closer...)
	}
	return nil
}
