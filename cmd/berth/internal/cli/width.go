package cli

import (
	"cmp"
	"io"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode"

	"golang.org/x/sys/unix"
	eastasian "golang.org/x/text/width"

	"berth/internal/text/plain"
)

// defaultRows is for a terminal that reports only its width.
const defaultRows = 24

// terminalWidth returns how many characters fit on a line, or 0 if no person reads w.
func terminalWidth(w io.Writer) int {
	columns, _ := TerminalSize(w)
	return columns
}

// TerminalSize returns the size of w, or zeros if no person reads it. That includes a terminal without a size, which is
// what `docker exec -t` and `ssh -tt` give a script. All output for people depends on this function.
func TerminalSize(w io.Writer) (columns, rows int) {
	f, ok := w.(*os.File)
	if !ok {
		return 0, 0
	}
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil || size.Col == 0 {
		return 0, 0
	}
	return int(size.Col), cmp.Or(int(size.Row), defaultRows)
}

// Width returns how many characters fit on a line of standard output, or 0 if no person reads that.
func (e *Env) Width() int { return terminalWidth(e.Stdout) }

// displayWidth returns the columns that text takes on a terminal. CJK characters and most emoji take two (UAX #11).
func displayWidth(text string) (columns int) {
	for _, r := range text {
		switch kind := eastasian.LookupRune(r).Kind(); {
		case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf): // combining or invisible
		case kind == eastasian.EastAsianWide, kind == eastasian.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}
	return columns
}

// CutToWidth ends a line that is too wide with an ellipsis.
func CutToWidth(line string, width int) string {
	if displayWidth(line) <= width {
		return line
	}
	for i, r := range line {
		if width -= displayWidth(string(r)); width < 1 {
			return line[:i] + "…"
		}
	}
	return line
}

// leastRoom is the narrowest column in which text is still readable.
const leastRoom = 20

// shellCommand begins the commands that messages give without backquotes.
const shellCommand = `(?:sudo|systemctl|curl|ssh|ufw|nft|ip6?tables\S*|firewall-cmd|insert rule|add table|` +
	`docker (?:run|logs|inspect|start|restart|compose|network|exec|cp)|` +
	`berth (?:acl|host|init|join-token|operator|remove|validate)) `

var (
	// Pasted with a line break, a command would be two. So it is one word: in backquotes, after a colon, or alone.
	unbreakable = regexp.MustCompile(
		`^((?:# |` + shellCommand + `).*)|(\S*:) (` + shellCommand + "[^;]*;?)|((?:`[^`]*`|\\S)+)")

	// lineLabel is what precedes the text of a line: a level in brackets, a name, a first column, or the indent.
	lineLabel = regexp.MustCompile(`^(?:\[.{4}\] | +\w+: +|.{0,28}  +|)`)
)

// breakLines breaks a text between words. A word that is longer than room stays whole, as it may have to be copied.
func breakLines(text string, room int) []string {
	if displayWidth(text) <= room {
		return []string{text}
	}
	var lines []string
	for _, match := range unbreakable.FindAllStringSubmatch(text, -1) {
		for _, word := range match[1:] {
			switch last := len(lines) - 1; {
			case word == "":
			case last >= 0 && displayWidth(lines[last]+" "+word) <= room:
				lines[last] += " " + word
			default:
				lines = append(lines, word)
			}
		}
	}
	return lines
}

// HangingIndent puts text behind label, and its further lines below its first one. A width of 0 is no limit.
func HangingIndent(label, text string, width int) string {
	indent := displayWidth(label)
	if width-indent < leastRoom {
		return label + text
	}
	lines := breakLines(text, width-indent)
	for i := 1; i < len(lines); i++ {
		spare := max(0, width-displayWidth(lines[i])) // a long command moves left
		lines[i] = strings.Repeat(" ", min(indent, spare)) + lines[i]
	}
	return label + strings.Join(lines, "\n")
}

// FitText wraps the lines that are wider than the terminal.
func FitText(text string, width int) string {
	if width == 0 {
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		label := lineLabel.FindString(line)
		lines[i] = HangingIndent(label, line[len(label):], width)
	}
	return strings.Join(lines, "\n")
}

// Paragraph prints label and text, wrapped on a terminal.
func (e *Env) Paragraph(label, text string) {
	e.Text(HangingIndent(label, plain.Line(text), e.Width()))
}

// ShortTime is the time of day, or the date for another day than now.
func ShortTime(t, now time.Time) string {
	t = t.In(now.Location())
	if t.YearDay() != now.YearDay() || t.Year() != now.Year() {
		return t.Format("Jan _2 15:04")
	}
	return t.Format(time.TimeOnly)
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
