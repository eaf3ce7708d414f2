package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"berth/internal/text/plain"
)

const (
	columnGap   = 2
	belowIndent = "    "
)

// A column's title says how a terminal shows it.
var (
	stateColumns = []string{"Status", "Health", "Healthy", "Change", "Connection", "Result"} // in colour
	proseColumns = []string{"Why", "Reason", "Notes", "Result", "Description", "Remark"}     // wrapped, if last
	listColumns  = []string{"Tags", "TaggedAddresses", "Meta"}                               // broken after commas
	// These have nothing to say in berth. They are there for scripts that were written for Consul.
	fillerColumns = []string{"Protocol", "Partition", "Segment", "RaftProtocol"}
)

// Table prints rows below their titles, which are the first row.
func (e *Env) Table(rows [][]string) {
	if width := e.Width(); width > 0 {
		e.Raw([]byte(FitTable(rows, width, e.hasColour(e.Stdout))))
	} else {
		WriteTable(e.Stdout, rows)
	}
}

// WriteTable aligns the columns, however wide they are.
func WriteTable(w io.Writer, rows [][]string) {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, columnGap, ' ', 0)
	for _, row := range rows {
		_, _ = fmt.Fprintln(t, strings.Join(plain.Each(row, plain.Line), "\t"))
	}
	_ = t.Flush() // a Builder does not fail
	for line := range strings.Lines(b.String()) {
		_, _ = fmt.Fprintln(w, strings.TrimRight(line, " \n"))
	}
}

type column struct {
	cells []string // the first is the title
	width int      // with the gap
	below bool     // its cells have lines of their own below their rows
}

func (c *column) in(titles []string) bool { return slices.Contains(titles, c.cells[0]) }

// tableLayout is a table on a terminal.
type tableLayout struct {
	columns []*column
	prose   *column // follows the columns, and takes the room that they leave; may be nil
	width   int
	colour  bool
}

// FitTable lays a table out for a terminal. It cuts no cell, because people copy names, IDs and addresses.
func FitTable(rows [][]string, width int, colour bool) string {
	t := tableLayout{width: width, colour: colour}
	for i := range rows[0] {
		c := &column{cells: plain.Each(rows, func(row []string) string { return plain.Line(row[i]) })}
		for _, cell := range c.cells {
			c.width = max(c.width, displayWidth(cell)+columnGap)
		}
		if i == len(rows[0])-1 && c.in(proseColumns) {
			t.prose = c
		} else {
			t.columns = append(t.columns, c)
		}
	}
	t.narrow()
	var lines []string
	for i := range rows {
		lines = append(lines, t.row(i)...)
	}
	return strings.Join(lines, "\n")
}

// used is the width of the columns that stand side by side.
func (t *tableLayout) used() (n int) {
	for _, c := range t.columns {
		if !c.below {
			n += c.width
		}
	}
	return n
}

// narrow drops the fillers, and then moves the widest columns below the rows until the others fit.
func (t *tableLayout) narrow() {
	tooWide := func() bool { return t.used()-columnGap > t.width }
	if tooWide() {
		t.columns = slices.DeleteFunc(t.columns, func(c *column) bool { return c.in(fillerColumns) })
	}
	name := t.columns[0]
	if name.cells[0] == "ID" { // too wide to head its row
		name = t.columns[1]
	}
	widestFirst := slices.SortedStableFunc(slices.Values(t.columns), func(a, b *column) int { return b.width - a.width })
	for _, c := range widestFirst {
		c.below = tooWide() && c != name && !c.in(stateColumns)
	}
}

// row returns the lines of row i.
func (t *tableLayout) row(i int) []string {
	var line string
	var below []string
	for _, c := range t.columns {
		cell := c.cells[i]
		if !c.below {
			line += t.painted(c, cell, i) + strings.Repeat(" ", c.width-displayWidth(cell))
		} else if i > 0 && cell != "" {
			if c.in(listColumns) {
				cell = strings.ReplaceAll(cell, ",", ", ")
			}
			below = append(below, HangingIndent(belowIndent+c.cells[0]+": ", cell, t.width))
		}
	}
	if t.prose != nil && t.prose.cells[i] != "" {
		text, room := t.prose.cells[i], t.width-t.used()
		lines := breakLines(text, room)
		overflows := slices.ContainsFunc(lines, func(s string) bool { return displayWidth(s) > room })
		if !overflows && (len(lines) == 1 || room >= leastRoom) {
			line += t.painted(t.prose, strings.Join(lines, "\n"+strings.Repeat(" ", t.used())), i)
		} else if i > 0 {
			wrapped := strings.TrimPrefix(HangingIndent(belowIndent, text, t.width), belowIndent)
			below = append(below, belowIndent+t.painted(t.prose, wrapped, i))
		}
	}
	return append([]string{strings.TrimRight(line, " ")}, below...)
}

func (t *tableLayout) painted(c *column, cell string, row int) string {
	if !t.colour || row == 0 || !c.in(stateColumns) {
		return cell
	}
	state, _, _ := strings.Cut(cell, ";") // a suggestion may follow
	return paint(state) + cell[len(state):]
}
