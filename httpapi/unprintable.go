package httpapi

// Paths with unprintable characters, such as a no-break space.
//
// Consul refuses them all. But bodies, files and snapshots can store such names, so berth accepts a
// path that names something stored: otherwise nobody could read or remove it.

import (
	"net/http"
	"strings"

	"berth/httpapi/internal/kvapi"
	"berth/httpapi/internal/web"
)

// storedNameLookup returns the function that reports whether a name below e is stored. It returns
// nil for a request that could introduce the name.
func (s *Server) storedNameLookup(e *entry, method, name string) func(*web.Call) (bool, error) {
	switch {
	case e == nil || e.endpoint(method) == nil:
		return nil
	case e.path == kvapi.Path && method != http.MethodPut:
		return s.handlers.kv.HasStoredKey
	case e.path == kvapi.Path, e.path == "/v1/event/fire/", e.path == "/v1/query/":
		return nil
	case strings.ContainsRune(name, 0): // it separates the parts of the catalog's keys
		return nil
	}
	return s.nameLookups[e.path]
}

func (c *request) refuseUnprintable() {
	c.Writer.Reply(http.StatusBadRequest, web.TypeText, []byte(textUnprintable))
}
