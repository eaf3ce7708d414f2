package config

import (
	"flag"
	"reflect"
	"slices"
	"strings"
)

// FileFlags defines -config-file and -config-dir, which are read in the order of the command
// line, and -config-format.
func (s *Sources) FileFlags(fs *flag.FlagSet) {
	fs.Func("config-file", "configuration file, YAML, JSON or HCL; a directory is read like -config-dir; repeatable", appendTo(&s.Files))
	fs.Func("config-dir", "directory with *.yaml, *.yml, *.json and *.hcl, read in alphabetical order; repeatable", appendTo(&s.Files))
	s.FormatFlag(fs)
}

// FormatFlag defines -config-format on fs.
func (s *Sources) FormatFlag(fs *flag.FlagSet) {
	const usage = "json, hcl or yaml: read all files in this format, whatever their extension"
	fs.Func("config-format", usage, func(format string) error {
		if !slices.Contains([]string{"", "json", "hcl", "yaml"}, format) {
			s.Warn("-config-format " + format + " is ignored: use json, hcl or yaml")
			return nil
		}
		s.format = format
		return nil
	})
}

// OverrideFlag defines a flag that holds a document which wins over the other flags.
func (s *Sources) OverrideFlag(fs *flag.FlagSet, name, usage string) {
	fs.Func(name, usage, appendTo(&s.overrides))
}

// InlineFlag defines a flag that holds a document.
func (s *Sources) InlineFlag(fs *flag.FlagSet, name, usage string) {
	fs.Func(name, usage, appendTo(&s.Inline))
}

func appendTo(list *[]string) func(string) error {
	return func(text string) error {
		*list = append(*list, text)
		return nil
	}
}

// Flags defines a flag on fs for each key whose tag names one. The flag's value goes into s.
func (t *Table) Flags(fs *flag.FlagSet, s *Sources, tag string) {
	if s.flags == nil {
		s.flags = values{}
	}
	for _, o := range t.options {
		if name := o.flag(tag); name != "" {
			define := fs.Func
			if o.typ.Kind() == reflect.Bool || o.typ == reflect.TypeFor[*bool]() {
				define = fs.BoolFunc
			}
			define(name, o.usage(), func(text string) error { return s.flags.use(o, text) })
		}
	}
}

// flag is the name of the option's flag. The tag "flag" is for `berth agent`, "rflag" for `berth registrator`. `berth agent` also has
// the flags of rflag, with the prefix "docker-", so that they differ from Consul's.
func (o *option) flag(tag string) string {
	name := o.tag.Get("rflag")
	if tag == "rflag" || name == "" {
		return o.tag.Get(tag)
	}
	if name = strings.ToLower(name); strings.HasPrefix(name, "docker") {
		return name
	}
	return "docker-" + name
}

// use reads one use of a flag. Each use adds one item to a list or map. The item may contain commas, because values and templates
// may have them.
func (v values) use(o *option, text string) error {
	now := v[o.key]
	if !now.IsValid() {
		now = reflect.New(stored(o.typ)).Elem()
	}
	text = o.translate(text)
	var err error
	switch now.Kind() {
	case reflect.Slice:
		now = reflect.Append(now, reflect.ValueOf(text))
	case reflect.Map:
		err = o.pair(now, text, ":=")
	default:
		err = o.scalar(now, text)
	}
	v[o.key] = now
	return err
}

// Warn adds a warning from the program that has read the command line.
func (s *Sources) Warn(text string) { s.warnings = append(s.warnings, text) }
