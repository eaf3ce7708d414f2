package limits

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of a regular expression.
const (
	RegexpBytes = 16 << 10
	RegexpSize  = 20_000 // characters and operators, with counted repeats written out
	// RegexpRunes bounds the code points that the parser goes through one by one.
	RegexpRunes = 250_000
)

const unicodeClassRunes = 2500 // about what \pL costs

// Regexp is regexp.Compile for the expressions of users.
func Regexp(expr string) (*regexp.Regexp, error) {
	if _, err := new(Regexps).Add(expr); err != nil {
		return nil, err
	}
	return regexp.Compile(expr)
}

// Regexps applies the limits of one regular expression to several of them together.
type Regexps struct{ size, runes int }

// Add returns the size of an expression, without compiling it. It refuses one that is not valid or
// that exceeds a limit.
func (r *Regexps) Add(expr string) (size int, err error) {
	if err := CheckText("the regular expression", expr, RegexpBytes); err != nil {
		return 0, err
	}
	if r.runes += parsedRunes(expr); r.runes > RegexpRunes {
		return 0, fmt.Errorf("the regular expression has too many Unicode classes or ranges that ignore "+
			"case: the limit is %d code points, and \\p counts %d", RegexpRunes, unicodeClassRunes)
	}
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return 0, err
	}
	size = programSize(tree)
	if r.size += size; r.size > RegexpSize {
		return 0, fmt.Errorf("the regular expression is too large: with its repeats written out it has %d "+
			"characters, and the limit is %d; use + or * for {n}", r.size, RegexpSize)
	}
	return size, nil
}

var ignoresCase = regexp.MustCompile(`\(\?[msU-]*i`)

// parsedRunes is an upper bound for the work that the parser does beyond the length of expr: it
// copies the table of each Unicode class, and folds the case of each code point in a range.
func parsedRunes(expr string) int {
	n := (strings.Count(expr, `\p`) + strings.Count(expr, `\P`)) * unicodeClassRunes
	if !ignoresCase.MatchString(expr) {
		return n
	}
	lastFolded := int(unicode.CaseRanges[len(unicode.CaseRanges)-1].Hi)
	for _, rest := range strings.Split(expr, "-")[1:] {
		end, _ := utf8.DecodeRuneInString(rest)
		if _, err := fmt.Sscanf(rest[:min(len(rest), 64)], `\x{%x`, &end); err == nil && end == 0 {
			end = unicode.MaxRune // the digits may come after more zeros
		}
		if rest != "" && end >= utf8.RuneSelf {
			n += min(int(end), lastFolded)
		}
	}
	return n
}

// programSize estimates the instructions of the compiled expression.
func programSize(re *syntax.Regexp) int {
	size := 0
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpCharClass:
		return 1 + len(re.Rune)/32 // one-pass programs copy the ranges for each repeat
	case syntax.OpConcat:
		return size
	case syntax.OpRepeat:
		return size*max(1, re.Min, re.Max) + max(1, re.Max-re.Min)
	}
	return size + 1
}
