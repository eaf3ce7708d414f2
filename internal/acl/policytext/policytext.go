// Package policytext reads ACL rules as people save them. The state machine never parses rules, so
// nothing here can make servers of different releases diverge.
package policytext

import (
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/text/textfile"
)

// Clean validates new rules and returns the text to store, which every release reads alike or refuses.
func Clean(text string) (clean string, hints []string, err error) {
	clean = plain(text)
	if _, hints, err = acl.Parse("", clean); err == nil {
		return clean, hints, nil
	}
	if _, cause := textfile.Code([]byte(text)); cause != nil {
		err = berth.Rejected("Failed to parse ACL rules: " + cause.Error())
	}
	return "", nil, err
}

// ParseStored reads the rules of a stored policy. It accepts whatever a release has accepted.
func ParseStored(name, text string) (*acl.Policy, error) {
	clean := plain(text)
	policy, _, err := acl.Parse(name, clean)
	if err != nil && clean != text {
		// Consul and earlier releases take a lone CR as part of a comment, with any error behind it.
		policy, _, err = acl.Parse(name, text)
	}
	if err != nil { // only now, so that what earlier releases could read keeps its meaning
		return acl.ParseLastWins(name, clean)
	}
	return policy, nil
}

// plain removes byte order marks, lone CRs and no-break spaces. A text with none of them keeps its
// CRLF, because tools such as Terraform compare what they read with what they wrote.
func plain(text string) string {
	clean := string(textfile.Plain([]byte(text)))
	if clean == strings.ReplaceAll(text, "\r\n", "\n") {
		return text
	}
	return clean
}
