package secrets

import (
	"regexp"
	"slices"
	"strings"
)

var (
	hexOrUUID  = regexp.MustCompile(`(?i)[0-9a-f]{20}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	longRun    = regexp.MustCompile(`[A-Za-z0-9]{16,}`)
	longField  = regexp.MustCompile(`\S{16,}`)
	rareSymbol = regexp.MustCompile(`[!@#$%^&*+~]`)
	caseJump   = regexp.MustCompile(`[a-z0-9][A-Z]|[A-Z]{2}[a-z]`)
)

// maxIrregularity lies between that of words, about 0.25 in CamelCase, and that of random text, 0.5 to 0.7.
const maxIrregularity = 0.38

const longestWord = 40

// looksGenerated reports whether a part of value seems to be drawn at random.
func looksGenerated(value string) bool {
	for _, run := range longRun.FindAllString(value, -1) {
		isHex := strings.Trim(run, "0123456789abcdef") == "" && strings.ContainsAny(run, "abcdef")
		if isHex || len(run) > longestWord || irregularity(run) > maxIrregularity {
			return true
		}
	}
	// Punctuation divides base64 and passwords into short runs. Their case or their symbols tell them from names such as
	// k8s-eu1-node3b.
	for _, field := range longField.FindAllString(value, -1) {
		symbols := slices.Compact(slices.Sorted(slices.Values(rareSymbol.FindAllString(field, -1))))
		jumbled := len(symbols) >= 2 || len(caseJump.FindAllString(field, 2)) == 2
		if len(symbols) >= 5 || jumbled && irregularity(field) > maxIrregularity {
			return true
		}
	}
	return hexOrUUID.MatchString(value)
}

// irregularity is the share of letters and digits that would be unusual after their predecessors in a word or a number.
// Entropy cannot tell so short a text from words.
func irregularity(text string) float64 {
	pairs, unusual := 0, 0
	for i := 1; i < len(text); i++ {
		before, class := classOf(text[i-1]), classOf(text[i])
		if before == punctuation || class == punctuation {
			continue
		}
		pairs++
		changesClass := class != before && (before != upper || class != lower)
		rareLetter := strings.IndexByte("jqxzJQXZ", text[i]) >= 0
		thirdConsonant := i > 1 && strings.Trim(strings.ToLower(text[i-2:i+1]), "bcdfghjklmnpqrstvwxz") == ""
		if changesClass || rareLetter || thirdConsonant {
			unusual++
		}
	}
	return float64(unusual) / float64(max(pairs, 1))
}

type charClass int

const (
	punctuation charClass = iota
	lower
	upper
	digit
)

func classOf(c byte) charClass {
	switch {
	case 'a' <= c && c <= 'z':
		return lower
	case 'A' <= c && c <= 'Z':
		return upper
	case '0' <= c && c <= '9':
		return digit
	}
	return punctuation
}
