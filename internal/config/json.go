package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/hashicorp/hcl/hcl/token"
	"gopkg.in/yaml.v3"

	"berth/internal/text/textfile"
)

func newlines(text []byte) int { return bytes.Count(text, []byte("\n")) }

// jsonDocument reads text if it is a JSON object, or is meant to be one. It returns false for
// YAML, which files of any name may hold.
func (d *decoder) jsonDocument(text []byte, into values) bool {
	if first := hclTokens(text)().Type; first == token.IDENT || first == token.SUB {
		return false // StrictJSON is slow on a long text that is not JSON
	}
	strict := textfile.StrictJSON(text)
	if content := bytes.TrimSpace(strict); !bytes.HasPrefix(content, []byte("{")) {
		return len(content) == 0
	}
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal(strict, new(json.RawMessage)), &syntax) {
		if d.format != "json" || new(decoder).parseYAML(text, pieceSize) != nil {
			return false
		}
		line := 1 + newlines(strict[:max(syntax.Offset-1, 0)])
		d.fail(line, "%v%s", syntax, quoteHint(text, line))
		return true
	}
	if !utf8.Valid(strict) { // Consul starts with it
		d.warn(lineNotUTF8(strict), "%s; characters were replaced", notUTF8)
	}
	r := &jsonReader{tokens: json.NewDecoder(bytes.NewReader(strict)), text: strict, line: 1}
	r.builder = builderFor(strict)
	r.tokens.UseNumber()
	d.json = true
	r.value()
	d.section(r.nodes, place{table: d.table, values: into}, 0)
	return true
}

// jsonReader translates valid JSON into nodes.
type jsonReader struct {
	builder
	tokens *json.Decoder
	text   []byte
	line   int
	offset int64 // up to which lines are counted
}

func (r *jsonReader) next() json.Token {
	token, _ := r.tokens.Token() // the text is valid, which also bounds its depth
	r.line += newlines(r.text[r.offset:r.tokens.InputOffset()])
	r.offset = r.tokens.InputOffset()
	return token
}

func (r *jsonReader) value() {
	switch token := r.next().(type) {
	case nil:
		r.scalar("!!null", "", r.line)
	case string:
		r.scalar("!!str", token, r.line)
	case json.Delim:
		kind := yaml.SequenceNode
		if token == '{' {
			kind = yaml.MappingNode
		}
		start := r.open(kind, "", r.line)
		for r.tokens.More() {
			r.value()
		}
		r.next()
		r.close(start)
	default:
		r.scalar("", fmt.Sprint(token), r.line)
	}
}
