package record

import (
	"bytes"
	"errors"
	"io/fs"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
)

// Differences names the files that are not as install wrote them.
func Differences(h *hostdns.Host, r *Record) []string {
	var out []string
	for _, c := range r.Files() {
		now, err := hostfile.Read(h.Path(c.Path))
		switch {
		case errors.Is(err, fs.ErrPermission): // root can compare it
		case err != nil:
			out = append(out, err.Error())
		case c.Difference(now) != "":
			out = append(out, c.Difference(now))
		}
	}
	return out
}

// Difference says how a file departs from the change, or "". In a JSON file, in resolvconf's head and in udhcpc's
// configuration, only berth's values count.
func (c Change) Difference(now hostfile.Entry) string {
	shared := c.Path == hostdns.ResolvconfHead || c.Path == hostdns.UdhcpcConf
	switch {
	case now.Kind == hostfile.Absent:
		return c.Path + " is gone"
	case now.Kind == hostfile.Symlink:
		return c.Path + " is a link to " + now.Target + " now"
	case hostfile.Hash(now.Data) == c.SHA256, shared && bytes.Contains(now.Data, c.Appended()):
		return ""
	}
	_, changed, err := hostfile.Revert(now.Data, c.Pointers)
	switch {
	case err != nil || len(c.Pointers) == 0:
		return c.Path + " was changed since"
	case len(changed) > 0:
		return c.Path + " was changed since, in " + strings.ReplaceAll(strings.Join(changed, ", "), "/", "")
	}
	return ""
}

// Appended returns berth's lines at the end of one of the administrator's files.
func (c Change) Appended() []byte {
	_, block, _ := bytes.Cut(c.After.Data, []byte(hostdns.Marker))
	return append([]byte(hostdns.Marker), block...)
}
