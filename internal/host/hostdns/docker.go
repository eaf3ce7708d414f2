package hostdns

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"berth/internal/text/textfile"
)

// docker makes berth the only resolver of containers. There is no second one, since musl asks all servers at once and
// believes the first answer, even "no such name".
func (p *plan) docker() error {
	bridge := p.o.Bridge
	if !bridge.IsValid() {
		return fmt.Errorf("there is no docker0 on this host: name the address at which containers reach berth with --docker-address")
	}
	before, err := readEntry(p.h.path(daemonJSON))
	if err != nil {
		return err
	}
	if before.Kind == symlink {
		return fmt.Errorf("%s is a link to %s; change that file, or make it a plain one", daemonJSON, before.Target)
	}
	doc, err := parseObject(before.Data)
	if err != nil {
		return fmt.Errorf("%s: %w; repair it first, dockerd would not start with it", daemonJSON, err)
	}
	if err := p.checkEngine(daemonJSON); err != nil {
		return err
	}
	value, _ := json.Marshal([]string{bridge.String()})
	now := doc.values["dns"]
	old, ours := now, false
	if earlier := p.f.old.change(daemonJSON).Pointers; len(earlier) > 0 && equalJSON(now, earlier[0].After) {
		old, ours = earlier[0].Before, true
	}
	if equalJSON(old, value) {
		return nil
	}
	former, _, _ := p.h.dockerServers()
	if len(former) > 0 && !ours && !p.namesBerth(former) {
		p.note("containers ask " + strings.Join(former, ", ") + " so far: to keep " +
			"what only those servers know or block, name them in the agent's recursors")
	}
	text := before.Data
	if p.dockerChanges = !equalJSON(now, value); p.dockerChanges {
		doc.set("dns", value)
		text = doc.bytes(before.Data)
	}
	if err := p.write(daemonJSON, string(text), modeFile); err != nil {
		return err
	}
	p.changes[len(p.changes)-1].Pointers = []changedValue{{Pointer: "/dns", Before: old, After: value}}
	if !p.dockerChanges {
		return nil
	}
	if p.hasDockerValidate() {
		p.run([]string{"dockerd", "--validate", "--config-file", p.h.path(daemonJSON)}, nil, "")
	}
	restart := "restart dockerd yourself for new containers to ask berth at " + bridge.String() + " (systemctl restart docker)"
	const recreate = "running containers keep the servers they have until they are restarted"
	switch live := doc.values["live-restore"]; {
	case p.engineIdle: // `berth init` restarts such an engine itself
		p.aside("new containers ask berth at " + bridge.String() +
			" after a restart of dockerd (systemctl restart docker)")
	case string(live) == "true":
		p.aside(restart+": live-restore is on, so the running containers go on meanwhile", recreate)
	default:
		p.aside(restart+`: that stops the running containers; with "live-restore": true in `+
			daemonJSON+", and systemctl reload docker before, they go on", recreate)
	}
	if p.o.unit == nil {
		p.note("containers that ask berth resolve names only while an agent runs: " +
			"run berth host uninstall before you stop it for good")
	}
	return nil
}

// namesBerth reports whether a list of servers is just one of berth's addresses for containers.
func (p *plan) namesBerth(servers []string) bool {
	return len(servers) == 1 && (servers[0] == p.o.Bridge.String() || servers[0] == p.f.docker0.String())
}

// checkEngine says why the running dockerd would not use the servers in file.
func (p *plan) checkEngine(file string) (err error) {
	for _, d := range p.h.dockerds() {
		args := d.args
		other := optionOf(args, "--config-file")
		switch {
		case other != "" && other != file:
			err = fmt.Errorf("dockerd reads %s instead of %s: put \"dns\" into that file yourself", other, file)
		case optionOf(args, "--dns") != "":
			return fmt.Errorf("dockerd runs with the option --dns, and would not start if %s had dns too: remove the option from its command line", file)
		default:
			return nil
		}
	}
	return err
}

// optionOf is the value of an option in a command line, or "".
func optionOf(args []string, name string) string {
	for i, a := range args {
		if value, ok := strings.CutPrefix(a, name+"="); ok {
			return value
		}
		if a == name && i+1 < len(args) {
			return args[i+1]
		}
	}
	return ""
}

// hasDockerValidate tells whether dockerd can check its configuration, as it can from version 23.
func (p *plan) hasDockerValidate() bool {
	if !p.h.runner().Has("dockerd") {
		return false
	}
	help, err := p.h.runner().Run(context.Background(), "", "dockerd", "--help")
	return err == nil && strings.Contains(help, "--validate")
}

// object is a JSON object that keeps the order of its keys.
type object struct {
	keys   []string
	values map[string]json.RawMessage
}

func parseObject(data []byte) (*object, error) {
	o := &object{values: map[string]json.RawMessage{}}
	data, err := textfile.Code(data)
	if err != nil {
		return nil, err
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return o, nil
	}
	if !json.Valid(data) { // dockerd takes no comments, and writing the file would drop them
		var any map[string]json.RawMessage
		return nil, fmt.Errorf("not valid JSON: %w", json.Unmarshal(data, &any))
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return nil, fmt.Errorf("it is not a JSON object")
	}
	for dec.More() {
		t, err := dec.Token()
		if err != nil {
			return nil, err
		}
		var v json.RawMessage
		if err := dec.Decode(&v); err != nil {
			return nil, err
		}
		o.set(t.(string), v)
	}
	return o, nil
}

func (o *object) set(key string, v json.RawMessage) {
	if _, ok := o.values[key]; !ok {
		o.keys = append(o.keys, key)
	}
	o.values[key] = v
}

func (o *object) remove(key string) {
	o.keys = slices.DeleteFunc(o.keys, func(k string) bool { return k == key })
	delete(o.values, key)
}

// bytes writes the object with the indentation of like.
func (o *object) bytes(like []byte) []byte {
	indent := "  "
	for line := range strings.Lines(string(textfile.Plain(like))) {
		if rest := strings.TrimLeft(line, " \t"); rest != line && strings.HasPrefix(rest, `"`) {
			indent = line[:len(line)-len(rest)]
			break
		}
	}
	var raw bytes.Buffer
	raw.WriteByte('{')
	for i, k := range o.keys {
		if i > 0 {
			raw.WriteByte(',')
		}
		name, _ := json.Marshal(k)
		raw.Write(name)
		raw.WriteByte(':')
		raw.Write(o.values[k])
	}
	raw.WriteByte('}')
	var out bytes.Buffer
	if json.Indent(&out, raw.Bytes(), "", indent) != nil {
		return raw.Bytes()
	}
	out.WriteByte('\n')
	return out.Bytes()
}

func equalJSON(a, b json.RawMessage) bool {
	var x, y bytes.Buffer
	return json.Compact(&x, a) == nil && json.Compact(&y, b) == nil && bytes.Equal(x.Bytes(), y.Bytes())
}

// revert restores the values in a JSON file that are still as install wrote them. left names the others.
func revert(data []byte, pointers []changedValue) (out []byte, left []string, err error) {
	doc, err := parseObject(data)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range pointers {
		key := strings.TrimPrefix(p.Pointer, "/")
		now, ok := doc.values[key]
		switch {
		case !ok || !equalJSON(now, p.After):
			left = append(left, p.Pointer)
		case p.Before == nil:
			doc.remove(key)
		default:
			doc.set(key, p.Before)
		}
	}
	return doc.bytes(data), left, nil
}
