package completion

import (
	"testing"

	"berth/internal/testkit/testutil"
)

// Whatever is typed, an insertion stands for exactly its candidate.
func FuzzParseTypedLine(f *testing.F) {
	f.Add(`berth a\ b -c="d:`, "e f")
	f.Add(`berth x=y`, `$(z) '"\`)
	f.Fuzz(func(t *testing.T, text, rest string) {
		line := parseTypedLine(text)
		word, ok := line.insertion(line.current+rest, true)
		if !ok {
			return
		}
		if line.quote != 0 {
			word = string(line.quote) + word
		}
		again := parseTypedLine(word)
		testutil.Equal(t, len(again.words), 0)
		testutil.Equal(t, line.current[:line.kept]+again.current, line.current+rest)
	})
}
