package main

import (
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"berth/internal/text/plain"
)

// width returns how many characters fit on a line of the terminal; 0 when the output is no terminal.
func (e *env) width() int {
	f, ok := e.stdout.(*os.File)
	if !ok {
		return 0
	}
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0
	}
	return int(size.Col)
}

// fit cuts the cells of a table so that its lines have at most width characters, those of the widest columns first. 0 is no limit.
func fit(rows [][]string, width int) {
	if width == 0 || len(rows) == 0 {
		return
	}
	const least = 8
	widths, total := measure(rows)
	for total -= columnGap; total > width && slices.Max(widths) > least; total-- {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	for _, row := range rows {
		for i, w := range widths {
			row[i] = plain.Line(row[i])
			if text := []rune(row[i]); len(text) > w {
				row[i] = string(text[:w-1]) + "…"
			}
		}
	}
}

// unbreakable matches a word, or a command in backquotes: pasted with a line break, that would be two commands.
var unbreakable = regexp.MustCompile("(?:`[^`]*`|\\S)+")

// paragraph prints label and text. On a terminal, text is wrapped, and its further lines begin below its first one.
func (e *env) paragraph(label, text string) {
	text = plain.Line(text)
	indent := utf8.RuneCountInString(label)
	room := e.width() - indent
	if room < 20 {
		e.printf("%s%s", label, text)
		return
	}
	line := ""
	for _, word := range unbreakable.FindAllString(text, -1) {
		if line != "" && utf8.RuneCountInString(line+" "+word) > room {
			e.printf("%s%s", label, line)
			label, line = strings.Repeat(" ", indent), ""
		}
		line = strings.TrimSpace(line + " " + word)
	}
	e.printf("%s%s", label, line)
}

// shortTime is the time of day, or the date for another day than now.
func shortTime(t, now time.Time) string {
	t = t.In(now.Location())
	if t.YearDay() != now.YearDay() || t.Year() != now.Year() {
		return t.Format("Jan _2 15:04")
	}
	return t.Format(time.TimeOnly)
}

// withText adds a column with texts to a table. If a terminal has too little room for the column, long texts are below their
// rows. width is that of the terminal; 0 is no limit.
func withText(rows [][]string, texts []string, width int) [][]string {
	const least, indent = 20, "    "
	room := math.MaxInt
	if width > 0 {
		fit(rows, width)
		_, used := measure(rows)
		room = width - used
	}
	var out [][]string
	if room >= least {
		for i, row := range rows {
			for _, line := range wrap(texts[i], room) {
				out = append(out, append(row, line))
				row = make([]string, len(row))
			}
		}
		return out
	}
	below := make([]string, len(rows))
	for i, text := range texts {
		if utf8.RuneCountInString(text) > room {
			below[i], text = text, ""
		}
		rows[i] = append(rows[i], text)
	}
	var table strings.Builder
	writeTable(&table, rows)
	for i, line := range strings.Split(strings.TrimSuffix(table.String(), "\n"), "\n") {
		out = append(out, []string{line})
		if i == 0 || below[i] == "" { // the title is not needed
			continue
		}
		for _, line := range wrap(below[i], width-len(indent)) {
			out = append(out, []string{indent + line})
		}
	}
	return out
}

const columnGap = 2

// measure returns the widths of the columns, and that of the table with the gap after its last column.
func measure(rows [][]string) (widths []int, total int) {
	for i := range rows[0] {
		widest := 0
		for _, row := range rows {
			widest = max(widest, utf8.RuneCountInString(plain.Line(row[i])))
		}
		widths = append(widths, widest)
		total += widest + columnGap
	}
	return widths, total
}

// wrap breaks a text into lines of at most room characters, between words where it can.
func wrap(text string, room int) (lines []string) {
	rest := []rune(text)
	for len(rest) > room {
		end := room
		for i := room; i > 0; i-- {
			if rest[i] == ' ' {
				end = i
				break
			}
		}
		lines = append(lines, string(rest[:end]))
		rest = []rune(strings.TrimLeft(string(rest[end:]), " "))
	}
	return append(lines, string(rest))
}
