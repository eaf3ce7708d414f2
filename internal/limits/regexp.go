package limits

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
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

var (
	ignoresCase = regexp.MustCompile(`\(\?[msU-]*i`)
	// classOrEscape also matches escapes and quoted text, because a bracket in them opens no class.
	classOrEscape = regexp.MustCompile(`(?s)\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]])*`)
	classMember   = regexp.MustCompile(`(?s)\\x\{[[:xdigit:]]+\}|\\.|.`)
	perlClass     = regexp.MustCompile(`^\\[dswDSW]`)
)

// parsedRunes is an upper bound for the work that the parser does beyond the length of expr: it
// copies the table of each Unicode class, and folds the case of each code point in a range.
func parsedRunes(expr string) int {
	n := (strings.Count(expr, `\p`) + strings.Count(expr, `\P`)) * unicodeClassRunes
	if !ignoresCase.MatchString(expr) {
		return n
	}
	if strings.Contains(expr, "-[:") { // this bracket may end a range or begin a name, so any hyphen counts
		return n + foldedRunes(classMember.FindAllString(expr, -1))
	}
	for _, token := range classOrEscape.FindAllString(expr, -1) {
		if token[0] == '[' {
			n += foldedRunes(classMember.FindAllString(strings.TrimPrefix(token[1:], "^"), -1))
		}
	}
	return n
}

// foldedRunes counts the code points of the ranges in a class that go beyond ASCII.
func foldedRunes(members []string) (n int) {
	lastFolded := int(unicode.CaseRanges[len(unicode.CaseRanges)-1].Hi)
	for i := 1; i+1 < len(members); i++ {
		if members[i] != "-" || perlClass.MatchString(members[i-1]) {
			continue
		}
		if end := codePoint(members[i+1]); end >= utf8.RuneSelf {
			n += max(0, min(end, lastFolded)-codePoint(members[i-1]))
		}
	}
	return n
}

// codePoint takes the short escapes for a backslash: none of them is above 511.
func codePoint(member string) int {
	if digits, ok := strings.CutPrefix(member, `\x{`); ok {
		n, _ := strconv.ParseInt(strings.TrimSuffix(digits, "}"), 16, 32) // the parser refuses what is too large
		return int(n)
	}
	r, _ := utf8.DecodeRuneInString(member)
	return int(r)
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
