// Package redact hides credentials in what berth shows to others: the configuration, the log, errors and checks' output.
// Options that are secrets as a whole have the tag secret instead.
package redact

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// hidden stands for what is left out, as it does for an option with the tag secret.
const hidden = "hidden"

// urlInText matches a URL up to white space or a quote, without the backslash that may escape that quote.
var urlInText = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://[^\s"]*[^\s"\\]`)

// URL keeps only the scheme and the host, because the path of a webhook is its secret. The path of a unix socket
// stays. The text need not be a valid URL, since errors quote invalid ones.
func URL(url string) string { return hideInURL(url, false) }

// Text hides the userinfo and the query of each URL in a text. Paths stay, since most messages need them.
func Text(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return urlInText.ReplaceAllStringFunc(text, func(url string) string { return hideInURL(url, true) })
}

func hideInURL(url string, keepPath bool) string {
	scheme, rest, ok := strings.Cut(url, "://")
	if !ok {
		return hidden
	}
	if scheme == "unix" || scheme == "npipe" {
		return url
	}
	host, path, query := rest, "", ""
	if i := strings.IndexAny(host, "?#"); i >= 0 {
		host, query = host[:i], host[i:i+1]+hidden
	}
	if i := strings.Index(host, "/"); i >= 0 {
		host, path = host[:i], host[i:]
	}
	if strings.Contains(rest[len(host):], "@") { // what looks like the host may be a password with a slash
		return scheme + "://" + hidden
	}
	if i := strings.LastIndex(host, "@"); i >= 0 {
		host = hidden + host[i:]
	}
	if !keepPath && len(path) > 1 {
		path = "/" + hidden
	}
	return scheme + "://" + host + path + query
}

// Error returns err with the message that Text gives. errors.Is and errors.As still see the original.
func Error(err error) error {
	if err == nil {
		return nil
	}
	return redacted{err}
}

type redacted struct{ error }

func (r redacted) Error() string { return Text(r.error.Error()) }
func (r redacted) Unwrap() error { return r.error }

// Command keeps only the program of a command and the number of its arguments.
func Command(argv []string) []string {
	shown := slices.Clone(argv)
	for i := range shown {
		shown[i] = hidden
	}
	if len(argv) > 0 {
		shown[0] = commandLine(argv[0]) // a whole command line may have been written as the program
	}
	return shown
}

// commandLine keeps the first word, unless that sets a variable for the shell.
func commandLine(line string) string {
	switch words := strings.Fields(line); {
	case len(words) == 0:
		return line
	case strings.Contains(words[0], "="):
		return hidden
	case len(words) == 1:
		return Text(words[0])
	default:
		return Text(words[0]) + " " + hidden
	}
}

// harmless matches the words of a command that Output leaves alone, or else no message would stay readable: short
// words, the names of flags, and absolute paths.
var harmless = regexp.MustCompile(`^(.{0,3}|[a-z]{0,7}|--?[a-z][a-z-]*|/[a-z0-9/._-]*)$`)

// Output hides the arguments of a command in what it has printed, or in its error. Programs repeat their arguments in
// usage errors. A secret that the program gets elsewhere, or prints in another form, cannot be recognized.
func Output(text string, argv []string) string {
	separates := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`"';|&()`, r) }
	var secrets []string
	for i, word := range strings.FieldsFunc(strings.Join(argv, " "), separates) {
		if i == 0 && !strings.Contains(word, "=") || harmless.MatchString(word) {
			continue
		}
		secrets = append(secrets, word)
		if i := strings.IndexAny(word, "=:"); i >= 0 && len(word[i+1:]) > 3 {
			secrets = append(secrets, word[i+1:])
		}
	}
	return hideAll(text, secrets)
}

func hideAll(text string, secrets []string) string { return Text(hiding(secrets).Replace(text)) }

func hiding(secrets []string) *strings.Replacer {
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may begin another
	var pairs []string
	for _, secret := range secrets {
		pairs = append(pairs, secret, hidden)
	}
	return strings.NewReplacer(pairs...)
}
