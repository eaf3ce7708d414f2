// Package dockerapi has what all clients of the Docker engine share.
package dockerapi

import "strings"

// WrongVersion reports whether the engine refused the client's API version: it was upgraded or
// downgraded since the negotiation. Only the text tells this error from other bad requests.
func WrongVersion(err error) bool {
	return err != nil &&
		(strings.Contains(err.Error(), "is too new") || strings.Contains(err.Error(), "is too old"))
}
