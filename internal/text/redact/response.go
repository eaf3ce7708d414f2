package redact

import (
	"encoding/base64"
	"net/url"
	"slices"
	"strings"
)

// Response hides the secrets of a request in the body of its response: error pages repeat the path or a rejected
// token. All of the URL except its host counts as secret, and so do the values of the headers.
func Response(body, requestURL string, headers map[string]string) string {
	u, err := url.Parse(requestURL)
	if err != nil {
		return hidden
	}
	query, _ := url.QueryUnescape(u.RawQuery)
	parts := []string{u.Path, u.EscapedPath(), query, u.RawQuery}
	if u.User != nil {
		password, _ := u.User.Password()
		basic := base64.StdEncoding.EncodeToString([]byte(u.User.Username() + ":" + password))
		parts = append(parts, u.User.Username(), password, basic)
	}
	for _, value := range headers {
		parts = append(parts, value)
	}
	words := strings.FieldsFunc(strings.Join(parts, " "), func(r rune) bool { return strings.ContainsRune(" /&=", r) })
	return hideAll(body, slices.DeleteFunc(words, func(word string) bool { return len(word) <= 3 }))
}
