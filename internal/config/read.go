package config

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"berth/internal/config/newinstall"
	"berth/internal/host/filewatch"
)

// Sources say where a configuration comes from. Later sources win, in the order of the fields.
type Sources struct {
	Files   []string // each a file, or a folder as in Dirs
	Dirs    []string
	Last    []string // files that override those above
	Inline  []string // one document each
	Environ []string // KEY=value, as os.Environ gives

	flags     values
	overrides []string // one document each
	format    string   // of all files; "": by their extensions
	warnings  []string
}

// Error has all errors of a configuration.
type Error struct {
	Problems []string
}

func (e *Error) Error() string {
	if len(e.Problems) == 1 {
		return e.Problems[0]
	}
	count := fmt.Sprint(len(e.Problems))
	if len(e.Problems) > maxProblems { // the list may have been cut
		count = "at least " + count
	}
	return fmt.Sprintf("%s problems:\n  %s", count, strings.Join(e.Problems, "\n  "))
}

// Given is what a user has set.
type Given struct {
	Files    []string // that were read, in order
	Stamps   []string // of each of Files, from before it was read
	Warnings []string
	Replaced []Replaced // among files and documents

	table    *Table
	format   string
	problems []string
	set      values          // by the user
	preset   map[string]bool // keys whose value is a default of a new installation
	origins  map[string]origin
	all      values // with layers and defaults, after Fill
}

// Read reads all sources. The error is an *Error with all problems.
func (t *Table) Read(src Sources) (*Given, error) {
	g := &Given{table: t, format: src.format, Warnings: slices.Clone(src.warnings), set: values{}, preset: map[string]bool{}}
	g.origins = map[string]origin{}
	for _, name := range src.Files {
		g.file(name, true)
	}
	for _, dir := range src.Dirs {
		g.dir(dir)
	}
	for _, name := range src.Last {
		g.file(name, false)
	}
	for _, text := range src.Inline {
		g.text("inline configuration", "", []byte(text))
	}
	inFiles := maps.Clone(g.set)
	g.environment(src.Environ)
	g.add(src.flags)
	g.override(src.overrides, inFiles)
	if len(g.problems) > 0 {
		return nil, &Error{g.problems}
	}
	return g, nil
}

// override applies the documents of -hcl. It warns where they replace a flag or a variable, which won in 0.1.0.
func (g *Given) override(documents []string, inFiles values) {
	before := maps.Clone(g.set)
	for _, text := range documents {
		g.text("inline configuration", "", []byte(text))
	}
	for _, o := range g.table.options {
		v := before[o.key]
		if !v.IsValid() || o.alias != nil || v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
			continue
		}
		differs := func(w reflect.Value) bool { return !w.IsValid() || !reflect.DeepEqual(v.Interface(), w.Interface()) }
		if differs(inFiles[o.key]) && differs(g.set[o.key]) {
			g.Warnings = append(g.Warnings,
				"-hcl overrides "+o.key+" of a flag or variable: use -config instead to let those win")
		}
	}
}

// add merges the values of a later source: lists grow, maps are merged, and a single value
// replaces the earlier one under any of its names.
func (g *Given) add(later values) {
	for _, o := range slices.Backward(g.table.options) { // a key comes before its aliases, and wins
		now, ok := later[o.key]
		if !ok {
			continue
		}
		g.set[o.key] = extend(g.set[o.key], now)
		delete(g.preset, o.key)
		if o.alias != nil && now.Kind() != reflect.Slice {
			g.set[o.alias.Of] = extend(reflect.Value{}, now)
			delete(g.preset, o.alias.Of)
		}
	}
}

// extend merges a later value into one that extend has returned. It copies only what is added, so
// that many files take linear time. It never changes later: a reload uses those of flags again.
func extend(own, later reflect.Value) reflect.Value {
	switch later.Kind() {
	case reflect.Slice:
		if !own.IsValid() {
			return later.Slice3(0, later.Len(), later.Len())
		}
		return reflect.AppendSlice(own, later)
	case reflect.Map:
		if !own.IsValid() {
			own = reflect.MakeMapWithSize(later.Type(), later.Len())
		}
		for it := later.MapRange(); it.Next(); {
			own.SetMapIndex(it.Key(), it.Value())
		}
		return own
	}
	return later
}

// over merges the value of a key with the value from a lower layer, which may be invalid.
func over(lower, own reflect.Value, grow bool) reflect.Value {
	switch {
	case !lower.IsValid():
	case own.Kind() == reflect.Slice && grow:
		return reflect.AppendSlice(lower.Slice3(0, lower.Len(), lower.Len()), own)
	case own.Kind() == reflect.Map:
		return extend(extend(reflect.Value{}, lower), own)
	}
	return own
}

// dir reads the files of a folder in alphabetical order. It skips hidden files, and warns about files of other types.
func (g *Given) dir(dir string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		g.problems = append(g.problems, fmt.Sprintf("config-dir: %v", err))
		return
	}
	for _, e := range entries { // sorted by name
		name := filepath.Join(dir, e.Name())
		info, err := os.Stat(name) // follow links, as Kubernetes makes them
		if err == nil && info.IsDir() {
			continue
		}
		switch ext := filepath.Ext(name); {
		case strings.HasPrefix(e.Name(), "."):
			if ext == ".json" || ext == ".hcl" { // Consul reads it
				g.Warnings = append(g.Warnings, name+" is skipped: remove the leading dot to have it read")
			}
		case slices.Contains([]string{".yaml", ".yml", ".json", ".hcl"}, ext):
			g.file(name, false)
		case g.format != "":
			g.otherExtension(name)
		default:
			g.Warnings = append(g.Warnings, fmt.Sprintf("%s is skipped: only .yaml, .yml, .json and .hcl are read", name))
		}
	}
}

// maxFileSize is larger than any useful configuration.
const maxFileSize = 16 << 20

// file returns the text that it has read.
func (g *Given) file(name string, mayBeDir bool) (text []byte) {
	info, err := os.Stat(name)
	if err == nil && info.IsDir() && mayBeDir {
		g.dir(name)
		return nil
	}
	stamp := filewatch.Stamp(name)
	if err == nil {
		text, err = readLimited(name)
	}
	if err != nil {
		g.problems = append(g.problems, fmt.Sprintf("cannot read the configuration: %v", err))
		return nil
	}
	g.Files, g.Stamps = append(g.Files, name), append(g.Stamps, stamp)
	g.text(name, cmp.Or(g.format, strings.TrimPrefix(filepath.Ext(name), ".")), text)
	return text
}

// readLimited reads a file of at most maxFileSize. It does not trust the file's own size, because a device has size 0.
func readLimited(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileSize {
		return nil, fmt.Errorf("%s: more than %d MiB are too much for a configuration file", name, maxFileSize>>20)
	}
	return text, nil
}

func (g *Given) text(name, format string, text []byte) {
	d := &decoder{name: name, format: format, table: g.table}
	layer := values{}
	d.document(text, layer)
	g.problems = append(g.problems, d.problems...)
	g.Warnings = append(g.Warnings, d.warnings...)
	for key := range layer {
		if o := g.table.byKey[key]; o != nil && o.tag.Get("weak") == filepath.Base(name) && g.Has(key) {
			delete(layer, key)
		}
	}
	g.trace(name, layer)
	g.add(layer)
	if filepath.Base(name) == newinstall.FileName {
		for key := range layer {
			if o := g.table.byKey[key]; o != nil && o.alias != nil {
				key = o.alias.Of
			}
			g.preset[key] = true
		}
	}
}

// value returns what the user has set for a key, under any of its names. It is invalid if there is nothing.
func (g *Given) value(o *option) reflect.Value {
	v := g.set[o.key]
	for _, alias := range o.aliases {
		switch w := g.set[alias]; {
		case !v.IsValid():
			v = w
		case w.IsValid() && v.Kind() == reflect.Slice:
			v = over(v, w, true)
		}
	}
	return v
}

// Has reports whether the user has set a key, or one in a section.
func (g *Given) Has(key string) bool {
	if o := g.table.byKey[key]; o != nil {
		return g.value(o).IsValid()
	}
	for set := range g.set {
		if strings.HasPrefix(set, key+".") {
			return true
		}
	}
	return false
}

// Chosen is Has for a single key, except that a default of a new installation is not the user's choice.
func (g *Given) Chosen(key string) bool { return g.Has(key) && !g.preset[key] }

// Text returns what the user has set for a key, or "".
func (g *Given) Text(key string) string {
	if v := g.value(g.table.byKey[key]); v.IsValid() {
		return fmt.Sprint(v)
	}
	return ""
}

// Fill sets the fields of options. If the user has not set a key, the value comes from the last of layers that has the key, or from
// the tags. Layers are YAML documents. Fill returns what is wrong with the values.
func (g *Given) Fill(options any, layers ...string) (problems []string) {
	lower := values{}
	for _, text := range layers {
		for key, v := range g.table.layer(text) {
			lower[key] = v
		}
	}
	g.all = values{}
	into := reflect.ValueOf(options).Elem()
	for _, o := range g.table.options {
		if o.alias != nil {
			continue
		}
		v, ok := lower[o.key]
		if !ok {
			v = o.start()
		}
		own := g.value(o)
		if own.IsValid() {
			v = over(v, own, false)
		}
		if own.IsValid() || ok || o.tag.Get("unset") == "" { // so that Changed tells such a key's absence from any value
			g.all[o.key] = v
		}
		if other := g.table.byKey[o.instead]; other != nil && !own.IsValid() && g.value(other).IsValid() {
			v = g.value(other)
		}
		if v.IsValid() {
			problems = append(problems, o.set(into, v)...)
		}
	}
	return problems
}

// Unused returns a warning for each key without effect whose value differs from its default.
func (g *Given) Unused() (warnings []string) {
	for _, o := range g.table.options {
		own, start := g.value(o), o.start()
		if !start.IsValid() {
			start = reflect.Zero(stored(o.typ))
		}
		if why := o.tag.Get("inert"); why != "" && o.alias == nil && own.IsValid() && !reflect.DeepEqual(own.Interface(), start.Interface()) {
			warnings = append(warnings, fmt.Sprintf("%s is ignored: %s", o.key, why))
		}
	}
	return warnings
}

// Show returns the value of each key in a readable form: durations are text, secrets are hidden, and lists of stanzas are left out.
func (t *Table) Show(options any) map[string]any {
	shown, v := map[string]any{}, reflect.ValueOf(options).Elem()
	for _, o := range t.options {
		if o.index == nil || !o.fromText() {
			continue
		}
		f := v.FieldByIndex(o.index)
		switch shown[o.key] = f.Interface(); {
		case o.not:
			shown[o.key] = !f.Bool()
		case o.tag.Get("secret") != "" && !f.IsZero():
			shown[o.key] = "hidden"
		case isDuration(o.typ):
			shown[o.key] = fmt.Sprint(f)
		}
	}
	return shown
}

// layer reads a document that is part of the program.
func (t *Table) layer(text string) values {
	d, v := &decoder{name: "layer", table: t}, values{}
	d.document([]byte(text), v)
	if d.problems != nil {
		panic(strings.Join(d.problems, "; "))
	}
	return v
}

// Changed lists the keys whose values differ between g and next, first those that a reload applies.
func (g *Given) Changed(next *Given) (reload, restart []string) {
	for _, o := range g.table.options {
		old, now := g.all[o.key], next.all[o.key]
		if o.index == nil || old.IsValid() == now.IsValid() && (!old.IsValid() || reflect.DeepEqual(old.Interface(), now.Interface())) {
			continue
		}
		if o.tag.Get("reload") != "" {
			reload = append(reload, o.key)
		} else {
			restart = append(restart, o.key)
		}
	}
	return reload, restart
}
