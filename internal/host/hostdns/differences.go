package hostdns

import (
	"errors"
	"io/fs"
	"strings"
)

// differences names the files that are not as install wrote them.
func (h *Host) differences(r *record) []string {
	var out []string
	for _, c := range r.files() {
		now, err := readEntry(h.path(c.Path))
		switch {
		case errors.Is(err, fs.ErrPermission): // root can compare it
		case err != nil:
			out = append(out, err.Error())
		case c.difference(now) != "":
			out = append(out, c.difference(now))
		}
	}
	return out
}

// difference says how a file departs from the change, or "". In a JSON file only berth's values count.
func (c change) difference(now entry) string {
	switch {
	case now.Kind == absent:
		return c.Path + " is gone"
	case now.Kind == symlink:
		return c.Path + " is a link to " + now.Target + " now"
	case hash(now.Data) == c.SHA256:
		return ""
	}
	_, changed, err := revert(now.Data, c.Pointers)
	switch {
	case err != nil || len(c.Pointers) == 0:
		return c.Path + " was changed since"
	case len(changed) > 0:
		return c.Path + " was changed since, in " + strings.ReplaceAll(strings.Join(changed, ", "), "/", "")
	}
	return ""
}
