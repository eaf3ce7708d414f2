package consulsnap

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"berth/internal/text/plain"
)

// Report tells an operator how the restored state differs from Consul's.
type Report struct {
	LeftOut  Findings `json:",omitempty"`
	Warnings Findings `json:",omitempty"` // restored, but in need of attention
}

// Findings are in the order of the file.
type Findings []Finding

// Finding is a group of objects that share a fate.
type Finding struct {
	What  string
	Count int
	Names []string `json:",omitempty"` // the first maxNames
}

const maxNames = 20

func (all *Findings) add(what, name string) {
	i := slices.IndexFunc(*all, func(f Finding) bool { return f.What == what })
	if i < 0 {
		i, *all = len(*all), append(*all, Finding{What: what})
	}
	f := &(*all)[i]
	f.Count++
	if name != "" && len(f.Names) < maxNames {
		f.Names = append(f.Names, fmt.Sprintf("%.300s", name))
	}
}

// String is one line. Names are quoted, because they may have control characters.
func (f Finding) String() string {
	line := fmt.Sprintf("%s: %d", f.What, f.Count)
	if len(f.Names) == 0 {
		return line
	}
	names := plain.Each(f.Names, strconv.Quote)
	if f.Count > len(names) {
		names = append(names, "...")
	}
	return line + " (" + strings.Join(names, ", ") + ")"
}
