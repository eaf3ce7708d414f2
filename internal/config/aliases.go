package config

import "gopkg.in/yaml.v3"

// Limits of what the aliases of a YAML document repeat.
const (
	maxAliasValues = 100_000
	maxAliasBytes  = maxFileSize
)

// extent is the size of a node with all its aliases written out.
type extent struct{ values, bytes int }

// aliasMeter adds up what aliases repeat, in time that is linear in the document.
type aliasMeter struct {
	anchors  map[*yaml.Node]extent // those whose end has been read
	repeated extent
}

// checkAliases refuses a document whose aliases expand too much, or without end.
func (d *decoder) checkAliases(root *yaml.Node) bool {
	m := aliasMeter{anchors: map[*yaml.Node]extent{}}
	_, at := m.measure(root)
	if at == nil {
		return true
	}
	if _, complete := m.anchors[at.Alias]; !complete {
		d.fail(at.Line, "the alias *%s is inside its own anchor", at.Value)
		return false
	}
	d.fail(at.Line, "aliases repeat too much: the limit is %d values and %d MiB in a file; use fewer aliases inside anchors, or several files",
		maxAliasValues, maxAliasBytes>>20)
	return false
}

// measure returns the extent of n, or the alias at which a limit is exceeded.
func (m *aliasMeter) measure(n *yaml.Node) (size extent, exceeded *yaml.Node) {
	if n.Kind == yaml.AliasNode {
		size, complete := m.anchors[n.Alias]
		m.repeated.add(size)
		if !complete || m.repeated.values > maxAliasValues || m.repeated.bytes > maxAliasBytes {
			return size, n
		}
		return size, nil
	}
	size = extent{1, len(n.Value)}
	for _, child := range n.Content {
		more, at := m.measure(child)
		if at != nil {
			return size, at
		}
		size.add(more)
	}
	if n.Anchor != "" {
		m.anchors[n] = size
	}
	return size, nil
}

func (e *extent) add(more extent) {
	e.values += more.values
	e.bytes += more.bytes
}
