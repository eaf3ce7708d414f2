// Package aclview presents ACLs to people, for the acl commands and for others that show a token, a mode or a refusal.
package aclview

import (
	"fmt"
	"strings"

	"berth/internal/text/plain"
)

// Text builds the text for people. Scripts read it: it has the names and columns of Consul's commands.
type Text struct {
	strings.Builder
	Meta  bool
	List  bool // one of several objects
	Width int  // of the names in front of values
}

// Field writes a line with a name and its value.
func (b *Text) Field(name, value string) {
	_, _ = fmt.Fprintf(b, "%-*s%s\n", b.Width, name+":", plain.Line(value))
}

// Section writes a title and lines below it, or nothing when there are none.
func (b *Text) Section(title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	_, _ = fmt.Fprintf(b, "%s:\n", title)
	for _, l := range lines {
		_, _ = fmt.Fprintf(b, "   %s\n", plain.Line(l))
	}
}
