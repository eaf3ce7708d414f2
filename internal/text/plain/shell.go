package plain

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/"

// Shell quotes a word for a command that an operator may paste. The result also survives being displayed: it has
// nothing that Line escapes, no white space that HTML collapses, and no backquote, which ends a command in a message.
// httpapi/ui/shell.js is its port for the web UI, and a browser test compares the two.
func Shell(s string) string {
	switch {
	case s != "" && strings.Trim(s, shellSafe) == "":
		return s
	case strings.HasSuffix(s, "\n"): // command substitution would drop it
		rest := strings.TrimRight(s, "\n")
		return Shell(rest) + "$'" + strings.Repeat(`\n`, len(s)-len(rest)) + "'"
	case !Printable(s) || strings.ContainsAny(s, "`\\") || strings.Contains(s, "  "):
		// dash lacks $'...', and fish reads backslashes within single quotes.
		return `"$(printf '` + printfFormat(s) + `')"`
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Operand is Shell for the first argument after a command's flags, which must not be taken for another flag.
func Operand(s string) string {
	if strings.HasPrefix(s, "-") {
		return "-- " + Shell(s)
	}
	return Shell(s)
}

// printfFormat returns a format for which printf(1) prints s.
func printfFormat(s string) string {
	s = strings.ReplaceAll(s, "\x00", `\0`) // a shell would drop a NUL, which gives another valid name
	var out strings.Builder
	for i := 0; i < len(s); {
		c, n := utf8.DecodeRuneInString(s[i:])
		if unicode.IsLetter(c) || i > 0 && strings.ContainsRune(shellSafe, c) {
			out.WriteRune(c)
		} else {
			for _, b := range []byte(s[i : i+n]) {
				fmt.Fprintf(&out, `\%03o`, b)
			}
		}
		i += n
	}
	return out.String()
}
