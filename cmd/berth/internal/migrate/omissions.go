package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/dropin/consulservice"
	"berth/internal/text/plain"
)

// fitsInPath reports whether Consul returns the instances of a service. It refuses a path with
// unprintable characters, and redirects one with empty or dot segments even if they are escaped.
// Such services of berth are skipped too, because their copies could not be read back.
func fitsInPath(service string) bool {
	segments := "/" + strings.TrimSuffix(service, "/")
	return plain.Printable(service) && segments != "/" && path.Clean(segments) == segments
}

// readInstance is an instance in a response, which can have more fields than a copy.
type readInstance struct {
	instance
	dropped []string
}

// UnmarshalJSON takes the default of several ports, and notes the fields that are lost.
func (s *readInstance) UnmarshalJSON(b []byte) error {
	var fields map[string]any
	var in struct {
		instance
		Ports      []berth.ServicePort
		SocketPath string
	}
	if err := cmp.Or(json.Unmarshal(b, &in), json.Unmarshal(b, &fields)); err != nil {
		return err
	}
	in.Port = consulservice.Port(in.Port, in.Ports)
	s.instance, s.dropped = in.instance, consulservice.Dropped(fields, in.Port, in.Ports)
	if in.SocketPath != "" { // Consul's transactions do not take it
		s.dropped = append(s.dropped, "SocketPath")
	}
	return nil
}

// warnings describes all that is not mirrored. partial is that of checkPermissions.
func (c clusters) warnings(ctx context.Context, old, next *catalog, toConsul bool) (all []string, partial bool) {
	all = old.omissions()
	if toConsul {
		all = append(all, next.omissions()...)
	}
	warning, partial := c.consul.checkPermissions(ctx, old)
	if warning != "" {
		all = append(all, warning)
	}
	return all, partial
}

// omissions describes what the copies of the cluster's services lack.
func (c *catalog) omissions() (warnings []string) {
	if len(c.skipped) > 0 {
		warnings = append(warnings, fmt.Sprintf("these services of %s are not mirrored until they are renamed, "+
			"because Consul cannot look up their names: %s", title(c.name), quoteSome(c.skipped)))
	}
	if len(c.dropped) > 0 {
		warnings = append(warnings, fmt.Sprintf("the copies of %s's services lack these fields: %s",
			title(c.name), quoteSome(c.dropped)))
	}
	return warnings
}

// quoteSome lists the first texts in order, each once.
func quoteSome(texts []string) string {
	const maxShown = 20
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	return plain.Some(texts, maxShown, strconv.Quote)
}
