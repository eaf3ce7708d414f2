package redact

import (
	"encoding/base64"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	slashes = `(://|:\\/\\/)` // JSON may escape them
	// password may have any character, but does not begin like a port, and does not go on into a query with an address.
	password = `(\d*|([^\d\s"]|\d+[^\d\s"'/\\<?])[^\s"@]*)(@[^\s"=]*)?`
)

var (
	// userinfoInOutput takes no path or markup that an address with @ follows.
	userinfoInOutput = regexp.MustCompile(slashes + `[^\s"'/:<>?\[]*(:` + password + `)?@`)
	// queryInOutput ends at a closing quote, an HTML tag or escaped white space, and before a final colon.
	queryInOutput = regexp.MustCompile(slashes + `[^\s"'<>?]*\?([^\s"'<>\\]|'[\w&%]|\\[^nrt"])*[^\s"'<>\\:]`)
	// userinfo allows for a target without a scheme, and for a password with a slash.
	userinfo = regexp.MustCompile(`^(\w+://)?([^/?]+|[^?]+)@`)
	// queryValue takes a parameter without a value for a value, which may end in the padding of Base64.
	queryValue = regexp.MustCompile(`([?&](?:[^&=]*=)?)(=*[^&=][^&]*)`)
	// secretName matches the beginning of a parameter that has no name, or that of a credential.
	secretName = regexp.MustCompile(`(?i)^.$|key|token|secret|pass|pw|auth|sig|code|cred`)
)

// FirstURL returns the first URL in a command, or "".
func FirstURL(argv []string) string {
	return strings.TrimRight(urlInText.FindString(strings.Join(argv, " ")), "';)")
}

// CheckOutput hides the userinfo and the query's values of each URL in a health check's output. That may be a web page
// or JSON without spaces, of which Text would hide too much.
func CheckOutput(output string) string {
	if !strings.ContainsAny(output, "@?") {
		return output
	}
	return queryInOutput.ReplaceAllStringFunc(userinfoInOutput.ReplaceAllString(output, "${1}"+hidden+"@"), hideValues)
}

func hideValues(url string) string {
	address, _, _ := strings.Cut(url, "?")
	return address + queryValue.ReplaceAllString(url[len(address):], "${1}"+hidden)
}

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
		secret := plain[strings.Index(plain, ":")+1:] // or else a token
		secrets = []string{m[2], secret, base64.StdEncoding.EncodeToString([]byte(plain))}
		address = m[1] + hidden + "@" + address[len(m[0]):]
	}
	for _, m := range queryValue.FindAllStringSubmatch(query, -1) {
		secrets = append(secrets, m[0][1:], url.QueryEscape(m[0][1:]))
		if plain, _ := url.QueryUnescape(m[2]); secretName.MatchString(m[1]) {
			secrets = append(secrets, m[2], plain, strings.ReplaceAll(plain, "/", `\/`))
		}
	}
	withoutSecrets := hiding(slices.DeleteFunc(secrets, harmless.MatchString))
	shown := hideValues(address + query)
	return func(output string) string {
		parts := strings.Split(output, target)
		for i := range parts {
			parts[i] = CheckOutput(withoutSecrets.Replace(parts[i]))
		}
		return strings.Join(parts, shown)
	}
}
