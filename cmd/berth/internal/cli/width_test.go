package cli

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestTerminal_CountsColumnsNotCharacters(t *testing.T) {
	rows := [][]string{{"Node", "DC"}, {"東京都", "a"}, {"cafe\u0301", "b"}}
	testutil.Equal(t, FitTable(rows, 80, false), "Node    DC\n東京都  a\ncafe\u0301    b")
	word := strings.Repeat("東", 30)
	testutil.Equal(t, FitText(word+" "+word, 80), word+"\n"+word)
	testutil.Equal(t, CutToWidth(word+word, 66), word+"東東…")
}

func FuzzFitText_ChangesOnlySpace(f *testing.F) {
	f.Add("  remedy  Run `berth host doctor` there, or as root: sudo berth host install; then wait", uint8(40))
	f.Fuzz(func(t *testing.T, text string, width uint8) {
		fitted := FitText(text, int(width))
		testutil.Equal(t, strings.Join(strings.Fields(fitted), ""), strings.Join(strings.Fields(text), ""))
	})
}
