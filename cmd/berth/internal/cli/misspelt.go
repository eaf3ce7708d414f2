package cli

import (
	"flag"
	"fmt"
	"slices"
	"strings"

	"berth/internal/text/spelling"
)

// meantFlag adds to the error for an unknown flag the one that was probably meant.
func meantFlag(f *FlagSet, err error) error {
	_, name, ok := strings.Cut(err.Error(), "flag provided but not defined: -")
	if !ok {
		return err
	}
	if meant := f.Closest(name); meant != "" {
		return fmt.Errorf("%w, did you mean -%s?", err, meant)
	}
	return err
}

// Closest returns the one of words that differs from word by a slip or two, "" if there is none.
func Closest(word string, words []string) string {
	slices.Sort(words)
	best, limit := "", max(1, len(word)/3)+1
	for _, w := range words {
		if n := spelling.Distance(word, w); n < limit {
			best, limit = w, n
		}
	}
	return best
}

// ClosestOrLonger is closest, or else a word that begins with word, or has it after a hyphen.
func ClosestOrLonger(word string, words []string) string {
	if meant := Closest(word, words); meant != "" || word == "" {
		return meant
	}
	i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, word) })
	if i < 0 && len(word) > 2 {
		i = slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, "-"+word) })
	}
	if i < 0 {
		return ""
	}
	return words[i]
}

// flagGuesses are the names that other programs have for berth's flags.
var flagGuesses = map[string]string{
	"dc": "datacenter", "o": "format", "output": "format", "host": "node", "recursive": "recurse",
	"force": "yes", "v": "detailed", "verbose": "detailed", "address": "http-addr",
}

// Closest returns the name of the flag that was probably meant, or "".
func (f *FlagSet) Closest(word string) string {
	name := strings.ToLower(flagName(word))
	if f.Lookup(flagGuesses[name]) != nil {
		return flagGuesses[name]
	}
	var known []string
	f.VisitAll(func(x *flag.Flag) { known = append(known, x.Name) })
	return ClosestOrLonger(name, known)
}
