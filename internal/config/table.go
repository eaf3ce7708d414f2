package config

import (
	"encoding"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Table lists the keys of a configuration. Make it with NewTable.
type Table struct {
	options []*option
	keyless []*option // fields that have a default and no key
	byKey   map[string]*option
	inside  map[string][]string // section -> keys and sections directly in it; "" is the whole
	byPlain map[spelled]string  // the same names, by section and Plain
	ignored []Ignored
	titles  map[string]string // key of a group's first option -> title of the group in the reference
}

type spelled struct{ section, plain string }

// Alias is another name for a key in files. If both are set, the key itself wins; lists are joined.
type Alias struct {
	Name, Of string
	Flag     string              // that sets it, "" for none
	Text     func(string) string // turns a value of Name into one of Of; nil: the same
	One      bool                // Name has one item of the list that Of is
}

// Ignored are keys without effect. Each one gives a warning.
type Ignored struct {
	Pattern string // of path.Match, over the whole key
	Why     string
}

// option is a key: where its value goes, and what the tags of the field say.
type option struct {
	key     string // with the sections it is in, dotted
	typ     reflect.Type
	index   []int // of the field; nil: the key has no effect
	tag     reflect.StructTag
	not     bool     // the field is the opposite of the key
	initial string   // value when nothing is given, as text; a section can give those of its keys
	instead string   // key whose value counts when this one is not given
	aliases []string // other names of the key
	alias   *Alias   // set when the key is one of these
}

var (
	addrType     = reflect.TypeFor[netip.Addr]()
	prefixType   = reflect.TypeFor[netip.Prefix]()
	durationType = reflect.TypeFor[time.Duration]()
	textType     = reflect.TypeFor[encoding.TextUnmarshaler]()
	stringerType = reflect.TypeFor[fmt.Stringer]()
)

// NewTable lists the keys in the tags of a struct, their other names, and keys that are accepted with a warning.
func NewTable(options any, aliases []Alias, ignored []Ignored) *Table {
	t := &Table{byKey: map[string]*option{}, inside: map[string][]string{}, ignored: ignored, titles: map[string]string{}}
	t.byPlain = map[spelled]string{}
	typ := reflect.Indirect(reflect.ValueOf(options)).Type()
	for i := range typ.NumField() {
		before := len(t.options)
		t.list(typ.Field(i), nil, "", "", nil)
		if title := typ.Field(i).Tag.Get("title"); title != "" && len(t.options) > before {
			t.titles[t.options[before].key] = title
		}
	}
	for _, a := range aliases {
		of := t.byKey[a.Of]
		of.aliases = append(of.aliases, a.Name)
		t.add(&option{key: a.Name, typ: of.typ, tag: reflect.StructTag(fmt.Sprintf(`flag:%q doc:"same as %s" %s`, a.Flag, a.Of, of.tag)), alias: &a})
	}
	return t
}

// list adds the key of field f of a struct at index, or those in it when f is a struct itself.
func (t *Table) list(f reflect.StructField, index []int, section, instead string, initial map[string]string) {
	key, not := strings.CutPrefix(f.Tag.Get("key"), "!")
	if top, ok := strings.CutPrefix(key, "/"); ok {
		section, key = "", top
	}
	_, hasDefault := f.Tag.Lookup("default")
	blank := f.Name == "_"
	if !f.IsExported() && !f.Anonymous && !blank || key == "" && !hasDefault && !isSection(f.Type) {
		return
	}
	full := join(section, key)
	if index = append(slices.Clone(index), f.Index...); blank {
		index = nil
	}
	if other := f.Tag.Get("instead"); other != "" {
		instead = other
	}
	if isSection(f.Type) {
		if text := f.Tag.Get("initial"); text != "" {
			initial = pairs(text)
		}
		for i := range f.Type.NumField() {
			t.list(f.Type.Field(i), index, full, instead, initial)
		}
		return
	}
	o := &option{key: full, typ: f.Type, index: index, tag: f.Tag, not: not, initial: initialText(f.Tag, not)}
	if text, ok := initial[key]; ok {
		o.initial = text
	}
	if instead != "" {
		o.instead = join(instead, key)
	}
	if key == "" {
		o.key = f.Name
		t.keyless = append(t.keyless, o)
		return
	}
	t.add(o)
}

// initialText is the value of a key that is not set.
func initialText(tag reflect.StructTag, not bool) string {
	text := tag.Get("default") + tag.Get("initial")
	if not && text == "" {
		return "true"
	}
	return text
}

// pairs reads "a=1 b=2".
func pairs(text string) map[string]string {
	m := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		m[key] = value
	}
	return m
}

func (t *Table) add(o *option) {
	if t.byKey[o.key] != nil {
		panic("two options have the key " + o.key)
	}
	t.options, t.byKey[o.key] = append(t.options, o), o
	for child := o.key; child != ""; {
		section, name := "", child
		if i := strings.LastIndexByte(child, '.'); i >= 0 {
			section, name = child[:i], child[i+1:]
		}
		if !slices.Contains(t.inside[section], name) {
			t.inside[section] = append(t.inside[section], name)
		}
		if k := (spelled{section, Plain(name)}); t.byPlain[k] == "" {
			t.byPlain[k] = name
		}
		child = section
	}
}

// isSection reports whether t is a struct with keys of its own.
func isSection(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && !reflect.PointerTo(t).Implements(textType)
}

// isDuration is true for time.Duration and types like it.
func isDuration(t reflect.Type) bool {
	return t.Kind() == reflect.Int64 && t.Implements(stringerType)
}

// Plain returns the same text for all spellings of a key: BindAddr, bind-addr and bind_addr.
func Plain(key string) string {
	return strings.ToLower(withoutSeparators.Replace(key))
}

var withoutSeparators = strings.NewReplacer("_", "", "-", "")

// find returns the name in a section of which key is a spelling.
func (t *Table) find(section, key string) (string, bool) {
	if slices.Contains(t.inside[section], key) {
		return key, true
	}
	name, ok := t.byPlain[spelled{section, Plain(key)}]
	return name, ok
}

func join(section, key string) string {
	if section == "" || key == "" {
		return section + key
	}
	return section + "." + key
}
