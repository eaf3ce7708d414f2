package problems

import (
	"fmt"
	"slices"
)

// AddMisspelt adds the problem of a container that keeps asking DNS for name, which is close to a service's. It has
// no Service: the one that is meant works, and a token that reads only that one may not learn of the container.
func (r *Report) AddMisspelt(node, container, name, meant string) {
	p := KindMisspelt.New(Problem{
		Node: node, Container: container,
		What: excerpt(fmt.Sprintf("%s asks for `%s`; did you mean `%s`?", container, name, meant)) + " (on " + node + ")",
		Why:  excerpt(fmt.Sprintf("no service has that name, and the container on %s keeps looking it up", node)),
	}, node, container, name)
	if !slices.ContainsFunc(r.Problems, func(other Problem) bool { return other.ID == p.ID }) { // by another form
		r.Problems = append(r.Problems, p)
	}
}
