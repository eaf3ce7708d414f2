package explaincmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/text/plain"

	"berth"
)

// note is a text about one or more containers or hosts.
type note struct {
	text string
	who  []string
}

// notes has one note for each text.
type notes []note

func (n *notes) add(text, who string) {
	i := slices.IndexFunc(*n, func(x note) bool { return x.text == text })
	if i < 0 {
		i = len(*n)
		*n = append(*n, note{text: text})
	}
	if !slices.Contains((*n)[i].who, who) {
		(*n)[i].who = append((*n)[i].who, who)
	}
}

// print prints the notes. A terminal gets a few names of many.
func (n notes) print(e *cli.Env) {
	const few = 10
	for _, x := range n {
		who := x.who
		if more := len(who) - few; more > 1 && e.Width() > 0 {
			who = append(slices.Clone(who[:few]), fmt.Sprintf("and %d more", more))
		}
		text := strings.Join(who, ", ")
		if x.text != "" {
			text += ": " + x.text
		}
		e.Paragraph("  - ", text)
	}
}

// reasonNotes are the containers that are not registered for one reason, with one remedy.
type reasonNotes struct {
	reason, heading string
	berth.Advice
	notes
}

// explainAll prints the containers that are not registered by reason, then a table of those that are, then hints.
func explainAll(e *cli.Env, found []located) {
	reasons := map[string]*reasonNotes{}
	rows := [][]string{{"Container", "Host", "Port", "Service", "Address", "Status"}}
	var hints notes
	for _, r := range found {
		for _, h := range r.Hints {
			hints.add(h, r.place())
		}
		if r.Reason != "" {
			key, heading, detail := r.Reason+r.Remedy, why(r.Title, r.Reason), r.Detail
			if e.Brief() {
				heading, detail = cmp.Or(r.Title, r.Reason), r.namingLine()
			}
			if reasons[key] == nil {
				reasons[key] = &reasonNotes{reason: r.Reason, heading: heading, Advice: r.Advice}
			}
			reasons[key].add(detail, r.place())
			continue
		}
		if r.Detail != "" {
			hints.add(r.Detail, r.place())
		}
		for _, p := range r.Ports {
			rows = append(rows, []string{
				r.name(), cmp.Or(r.node, "-"), strings.TrimSuffix(p.Port, "/tcp"), cmp.Or(p.Service, "-"), cmp.Or(p.Address, "-"), cmp.Or(p.Status, p.Reason, "-"),
			})
		}
	}
	section := sections(e)
	for _, x := range slices.SortedFunc(maps.Values(reasons), compareReasons) {
		section()
		e.Paragraph("", x.heading)
		if !x.OnPurpose { // else there is nothing to repair
			remedy(e, "  ", x.Advice)
		}
		x.print(e)
	}
	if len(rows) > 1 {
		section()
		e.Table(rows)
	}
	if len(hints) > 0 {
		section()
		e.Printf("Hints")
		hints.print(e)
	}
}

// sections returns a function that begins a section: with an empty line, except for the first.
func sections(e *cli.Env) func() {
	begun := false
	return func() {
		if begun {
			e.Printf("")
		}
		begun = true
	}
}

// compareReasons puts what needs a repair first.
func compareReasons(a, b *reasonNotes) int {
	if a.OnPurpose != b.OnPurpose {
		if b.OnPurpose {
			return -1
		}
		return 1
	}
	return cmp.Or(strings.Compare(a.reason, b.reason), strings.Compare(a.Remedy, b.Remedy))
}

func remedy(e *cli.Env, indent string, a berth.Advice) {
	if a.Remedy != "" {
		e.Paragraph(indent, a.Remedy)
	}
	if a.Try != "" {
		e.Paragraph(indent+"Try: ", a.Try)
	}
}

// explainOne prints the details of one container.
func explainOne(e *cli.Env, r located) {
	field(e, "Container", r.name()+" ("+shortContainer(r.Container)+")")
	field(e, "Host", r.node)
	field(e, "Image", r.Image)
	field(e, "State", containerState(r.ContainerReport))
	field(e, "Network", r.Network)
	unregistered(e, r.Reason, r.Detail, r.Advice)
	for _, p := range r.Ports {
		e.Printf("")
		field(e, "Port", p.Port)
		field(e, "Service", p.Service)
		field(e, "ID", p.ServiceID)
		field(e, "Address", p.Address)
		fields(e, "Told to", p.Ways)
		field(e, "Also named", strings.Join(p.Names, ", "))
		long := func(tag string) bool { return strings.ContainsAny(tag, "=,") } // such as those from labels
		field(e, "Tags", strings.Join(slices.DeleteFunc(slices.Clone(p.Tags), long), ","))
		fields(e, "Tag", slices.DeleteFunc(slices.Clone(p.Tags), func(tag string) bool { return !long(tag) }))
		if p.Status != "" {
			e.Say(e.Stdout, fieldLabel("Status")+plain.Line(p.Status), p.Status)
		}
		fields(e, "Check", p.Checks)
		for _, k := range slices.Sorted(maps.Keys(p.From)) {
			field(e, "Taken", k+" from "+p.From[k])
		}
		advice := p.Advice
		if p.Reason == r.Reason {
			advice = berth.Advice{Title: p.Title} // the container has the rest
		}
		unregistered(e, p.Reason, p.Detail, advice)
	}
	if len(r.Hints)+len(r.Dropped)+len(r.Exported)+len(r.PassedOver) > 0 {
		e.Printf("")
	}
	dropped := func(hint string) bool { return slices.Contains(r.Dropped, hint) }
	fields(e, "Hint", slices.DeleteFunc(slices.Clone(r.Hints), dropped))
	fields(e, "Not taken", r.Dropped)
	fields(e, "Variables", r.variables())
}

// variables says what has become of the container's variables, by their names alone.
func (r located) variables() (lines []string) {
	if len(r.Exported) > 0 {
		lines = append(lines, "exported as metadata: "+strings.Join(r.Exported, ", "))
	}
	if len(r.PassedOver) > 0 {
		lines = append(lines, "passed over as the program's own variables: "+strings.Join(r.PassedOver, ", "))
	}
	return lines
}

func unregistered(e *cli.Env, reason, detail string, a berth.Advice) {
	field(e, "Not registered", why(a.Title, reason))
	field(e, "Detail", detail)
	field(e, "Remedy", a.Remedy)
	field(e, "Try", a.Try)
}

// field prints a line of details, unless value is empty.
func field(e *cli.Env, name, value string) {
	if value != "" {
		e.Paragraph(fieldLabel(name), value)
	}
}

func fieldLabel(name string) string { return fmt.Sprintf("%-16s", name+":") }

// fields prints one line for each value.
func fields(e *cli.Env, name string, values []string) {
	for _, v := range values {
		field(e, name, v)
	}
}

// why is a reason code, with its title if the agent knows one.
func why(title, reason string) string {
	if title == "" {
		return reason
	}
	return title + " (" + reason + ")"
}

func (r located) name() string {
	return cmp.Or(strings.TrimPrefix(r.Name, "/"), shortContainer(r.Container))
}

func (r located) place() string {
	if r.node == "" {
		return r.name()
	}
	return r.name() + " on " + r.node
}

func containerState(r berth.ContainerReport) string {
	if r.Health != "" && r.Health != "none" {
		return r.State + " (" + r.Health + ")"
	}
	return r.State
}

func shortContainer(id string) string { return id[:min(12, len(id))] }
