package domains

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"
)

// IsPublicSuffix reports whether the names directly below a domain have unrelated owners, as with com, co.uk and
// duckdns.org. The domain is in lower case, without a final dot.
func IsPublicSuffix(domain string) bool {
	if slices.Contains(Shared, domain) { // the list has home.arpa
		return false
	}
	// A name below the domain also finds wildcard rules, such as *.ck.
	suffix, icann := publicsuffix.PublicSuffix("_." + domain)
	listed := icann || strings.Contains(suffix, ".") // otherwise it is an unknown top-level domain
	return listed && len(suffix) >= len(domain)
}

// SuffixWarning returns the warning for a user who adds a public suffix, or "" for another result of Parse.
func SuffixWarning(domain string) string {
	if !IsPublicSuffix(domain) {
		return ""
	}
	return fmt.Sprintf("%s is a public suffix, so any container can now take over other people's names below it. "+
		"Unless you want that, run `berth domain remove %[1]s` and add only your own domain.", domain)
}

// SuffixAdvice says what to do instead of adding the public suffix directly above host. command is the form of
// `berth domain add` to advise.
func SuffixAdvice(host, command string) string {
	_, suffix, _ := strings.Cut(host, ".")
	advice := suffix + " is a public suffix with other people's names, so use a name below a domain of your own"
	if _, err := Parse(host); err != nil || IsPublicSuffix(host) {
		return advice
	}
	return fmt.Sprintf("%s, such as www.%s after `%s %[2]s`", advice, host, command)
}
