// Package textfile reads text as editors, Windows and web pages leave it. Every file that a person
// writes for berth goes through it; values that berth only stores, such as those of keys, do not.
package textfile

import (
	"bytes"
	"os"

	"golang.org/x/text/encoding/unicode"
)

const bom = "\ufeff"

// Read returns the content of a file after Clean.
func Read(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	return Clean(data), err
}

// Clean returns data as UTF-8 with LF line ends and without byte order marks. It decodes UTF-16,
// which PowerShell's > writes. Other bytes that are not UTF-8 stay.
func Clean(data []byte) []byte {
	data = replace(toUTF8(data), "\r\n", "\n")
	data = replace(data, "\r", "\n")
	return replace(data, "\n"+bom, "\n") // of files that were concatenated
}

// replace does not copy a text without a match: a hosts file may have many megabytes.
func replace(data []byte, old, with string) []byte {
	if !bytes.Contains(data, []byte(old)) {
		return data
	}
	return bytes.ReplaceAll(data, []byte(old), []byte(with))
}

func toUTF8(data []byte) []byte {
	if order, ok := utf16Order(data); ok {
		if text, err := unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(data); err == nil {
			data = text
		}
	}
	return bytes.TrimLeft(data, bom)
}

// utf16Order recognizes UTF-16 by its byte order mark, or by two ASCII characters at its start.
func utf16Order(data []byte) (order unicode.Endianness, ok bool) {
	asciiAt := func(low, high int) bool {
		return len(data) >= 4 && data[low] != 0 && data[low+2] != 0 && data[high]|data[high+2] == 0
	}
	if bytes.HasPrefix(data, []byte{0xff, 0xfe}) || asciiAt(0, 1) {
		return unicode.LittleEndian, true
	}
	return unicode.BigEndian, bytes.HasPrefix(data, []byte{0xfe, 0xff}) || asciiAt(1, 0)
}
