// Package secrets guesses whether an environment variable holds a secret. No such guess is complete: a short password
// under a harmless name passes.
package secrets

import (
	"regexp"
	"slices"
	"strings"
)

var (
	secretName = regexp.MustCompile(`(?i)PASS|PWD|SECRET|TOKEN|CREDENTIAL|PRIVATE|AUTH|SALT|_(KEYS?|DSN|PW|PSK|PIN)$|` +
		`(API|ACCESS|ENCRYPT|ENCRYPTION|SIGNING|MASTER|ACCOUNT|STORAGE|LICEN[CS]E|SSH|TLS|SSL)_?KEY|` +
		`^SERVICE_((REAL)?BASE64|HEX_\d+)_`) // Coolify generates these
	credentials = regexp.MustCompile(`^[^/@\s:]+:[^/@\s]+@|://[^/@\s]*:[^/@\s]+@|-----BEGIN |` +
		`(^|thin:)\w+/[^/@\s]+@[\w./-]+:\d|--(password|token|secret) |` + // Oracle's user/password@host:port, and arguments
		`(?i:\b(password|passwd|pwd|secret|token)=|(password|secret|token|(private|api)_?key)\\?"\s*:)|` +
		`\beyJ[\w-]+\.eyJ|\b(AKIA|ASIA)[0-9A-Z]{16}|\b(gh[a-z]_|github_pat_|glpat-|xox[a-z]-|[sr]k[_-](live|test|proj|ant)?[_-]?)[\w-]{12}`)

	// Digests and commits look generated, and are common metadata.
	digest      = regexp.MustCompile(`@?\bsha256:[0-9a-f]*`)
	commit      = regexp.MustCompile(`\b[0-9a-f]{40}\b`)
	versionName = regexp.MustCompile(`(?i)_(COMMIT|GIT|REV|REVISION|SHA1?|REF|VERSION|BUILD|RELEASE|TAG|IMAGE)(_HASH|_ID)?$`)

	anyURL = regexp.MustCompile(`[A-Za-z0-9]://\S+`)
	// urlSecret matches a user, a query, parameters, and a token in the path that is too short to look generated.
	urlSecret = regexp.MustCompile(`://[^/]*@|\?.|=|://[^/]*/.*([0-9]+[A-Za-z]+){3}`)
	webhook   = regexp.MustCompile(`(?i)(web|[^a-z])hooks?[^a-z]`)
)

// Likely reports whether a variable probably holds a secret, by its name or its value.
func Likely(name, value string) bool {
	if secretName.MatchString(name) || HasCredentials(value) {
		return true
	}
	value = strings.ReplaceAll(digest.ReplaceAllString(value, ""), "ssh://git@", "ssh://")
	if versionName.MatchString(name) {
		value = commit.ReplaceAllString(value, "")
	}
	return looksGenerated(value) || slices.ContainsFunc(anyURL.FindAllString(value, -1), func(url string) bool {
		return urlSecret.MatchString(url) || webhook.MatchString(name+" "+url)
	})
}

// HasCredentials reports whether text has a password, a private key, or a token of a well-known service.
func HasCredentials(text string) bool {
	return credentials.MatchString(strings.ReplaceAll(text, "@sha256:", ":")) // image:tag@digest has no user
}
