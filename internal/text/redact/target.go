package redact

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var (
	// urlInOutput is urlInText up to an HTML tag, and without a final colon. A password may have angle brackets.
	urlInOutput = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://([^\s"]*@)?[^\s"<>]*[^\s"<>\\:]`)
	// userinfo allows for a target without a scheme, and for a password with a slash.
	userinfo = regexp.MustCompile(`^(\w+://)?([^/?]+|[^?]+)@`)
	// queryValue takes a parameter without a value for a value, which may end in the padding of Base64.
	queryValue = regexp.MustCompile(`([?&](?:[^&=]*=)?)(=*[^&=][^&]*)`)
	// secretName matches the beginning of a parameter that has no name, or that of a credential.
	secretName = regexp.MustCompile(`(?i)^.$|key|token|secret|pass|pw|auth|sig|code|cred`)
)

// FirstURL returns the first URL in a command, or "".
func FirstURL(argv []string) string {
	return strings.TrimRight(urlInOutput.FindString(strings.Join(argv, " ")), "';)")
}

// CheckOutput is Text for the output of a health check, which may be a web page.
func CheckOutput(output string) string { return hideURLs(output, urlInOutput) }

// Target returns a function like CheckOutput for one health check. target is the check's URL or address, and is shown
// without its userinfo and its query's values. Where a response or an error repeats a parameter, that is hidden too. A
// value that stands alone is hidden only if it is a credential, since others name hosts, ports and components.
func Target(target string) func(output string) string {
	if !strings.ContainsAny(target, "@?") {
		return CheckOutput
	}
	address, _, _ := strings.Cut(target, "?")
	query := target[len(address):]
	var secrets []string
	u, err := url.Parse(address)
	onlyInPath := err == nil && u.Host != "" && u.User == nil
	if m := userinfo.FindStringSubmatch(address); m != nil && !onlyInPath {
		plain, _ := url.PathUnescape(m[2])
		password := plain[strings.Index(plain, ":")+1:] // or else a token
		secrets = []string{m[2], password, base64.StdEncoding.EncodeToString([]byte(plain))}
		address = m[1] + hidden + "@" + address[len(m[0]):]
	}
	for _, m := range queryValue.FindAllStringSubmatch(query, -1) {
		secrets = append(secrets, m[0][1:], url.QueryEscape(m[0][1:]))
		if plain, _ := url.QueryUnescape(m[2]); secretName.MatchString(m[1]) {
			secrets = append(secrets, m[2], plain, strings.ReplaceAll(plain, "/", `\/`))
		}
	}
	withoutSecrets := hiding(slices.DeleteFunc(secrets, harmless.MatchString))
	shown := address + queryValue.ReplaceAllString(query, "${1}"+hidden)
	return func(output string) string {
		parts := strings.Split(output, target)
		for i := range parts {
			parts[i] = CheckOutput(withoutSecrets.Replace(parts[i]))
		}
		return strings.Join(parts, shown)
	}
}
