package config

import (
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"berth/internal/text/spelling"
)

// withoutBrackets hides list positions from a pattern, in which [ opens a class.
var withoutBrackets = strings.NewReplacer("[", "", "]", "")

// ignoredWhy returns why the key at full path is ignored, or "" if it is not.
func (t *Table) ignoredWhy(full string) string {
	full = withoutBrackets.Replace(strings.ToLower(full))
	for _, i := range t.ignored {
		if ok, _ := path.Match(i.Pattern, full); ok && strings.Count(i.Pattern, ".") == strings.Count(full, ".") {
			return i.Why
		}
	}
	return ""
}

const scriptRemedy = `: Consul 1.1 has replaced it with args, whose value is a list such as ["/bin/sh", "-c", "COMMAND"]. ` +
	"Such a check belongs in the agent's configuration, with enable_local_script_checks"

// bareStanza returns the key that a whole file lacks around its content, such as service, or "". That is the first
// kind of stanza that has most of the file's keys, and among them a name, which no configuration has.
func (t *Table) bareStanza(file *yaml.Node) (wrapper string) {
	var keys []string
	for pair := range slices.Chunk(file.Content, 2) {
		keys = append(keys, Plain(pair[0].Value))
	}
	if !slices.Contains(keys, "name") {
		return ""
	}
	most := max(len(keys)/2, 1)
	for _, o := range t.options {
		if o.alias == nil || !o.alias.One || o.typ.Elem().Kind() != reflect.Struct {
			continue
		}
		stanza := NewTable(reflect.Zero(o.typ.Elem()).Interface(), nil, nil)
		known := 0
		for _, key := range keys {
			if _, ok := stanza.find("", key); ok {
				known++
			}
		}
		if known > most {
			wrapper, most = o.key, known
		}
	}
	return wrapper
}

const maxListedKeys = 20

// unknown reports a key that its section does not have.
func (d *decoder) unknown(key *yaml.Node, p place) {
	full := join(p.path, key.Value)
	if why := d.table.ignoredWhy(full); why != "" {
		if meant := d.table.meantInOpenSection(full); meant != "" {
			why = "there is no such key, did you mean " + meant + "?"
		}
		d.warn(key.Line, "%s is ignored: %s", full, why)
		return
	}
	if _, isCheck := p.table.find(p.section, "args"); isCheck && Plain(key.Value) == "script" {
		d.fail(key.Line, "invalid config key %s%s", full, scriptRemedy)
		return
	}
	hint, plain := nearest(key.Value, p.table.inside[p.section]), Plain(key.Value)
	for _, o := range d.table.options {
		if hint == "" && p.path == "" && Plain(o.key[strings.LastIndexByte(o.key, '.')+1:]) == plain {
			hint = o.key
		}
	}
	if hint != "" {
		hint = fmt.Sprintf(", did you mean %s?", hint)
	} else if keys := p.table.inside[p.section]; p.path != "" && len(keys) <= maxListedKeys {
		hint = "; the keys there are " + strings.Join(keys, ", ")
	}
	d.fail(key.Line, "invalid config key %s%s", full, hint)
}

// meantInOpenSection returns the option that a key resembles, if its section ignores every unknown key. Elsewhere an
// ignored key is one of Consul's, and no misspelling.
func (t *Table) meantInOpenSection(full string) string {
	dot := strings.LastIndexByte(full, '.')
	if dot < 0 || t.ignoredWhy(full[:dot]+".*") == "" {
		return ""
	}
	section := strings.ToLower(full[:dot])
	if meant := nearest(full[dot+1:], t.inside[section]); meant != "" {
		return meant + " in the section " + section
	}
	return ""
}

// nearest is the word most like s, or "" when none is like it.
func nearest(s string, words []string) string {
	best, at := "", max(2, len(s)/3)+1
	s = Plain(s)
	for _, w := range words {
		if n := spelling.Distance(s, Plain(w)); n < at {
			best, at = w, n
		}
	}
	return best
}
