package testutil

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

// AsSaved runs a subtest for each form in which editors, Windows and web pages leave a text.
// The text must have no space within a quoted string.
func AsSaved(t *testing.T, text string, test func(t *testing.T, saved string)) {
	t.Helper()
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + crlf)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for _, form := range []struct{ name, text string }{
		{"BOM", "\ufeff" + text},
		{"CRLF", crlf},
		{"CR", strings.ReplaceAll(text, "\n", "\r")},
		{"UTF-16", string(wide)},
		{"pasted", strings.NewReplacer(" ", "\u00a0", "\n", "\u200b\n").Replace(text)},
	} {
		t.Run(form.name, func(t *testing.T) { test(t, form.text) })
	}
}
