package recoverer

import (
	"io"
	"strings"

	"berth/store/internal/snapshot"
	"berth/store/state"
)

// SaveOwn writes an archive that has only this host's node, services and checks. A new cluster that begins with it
// resolves their names from its first moment.
func (a *Agent) SaveOwn(w io.Writer) error {
	own := func(node string) bool { return strings.EqualFold(node, a.cfg.Self.NodeName) }
	from, to := a.cfg.State().Whole(), state.NewLoader(nil)
	for rec := range from.Records() {
		if rec.Node != nil && own(rec.Node.Name) || rec.Service != nil && own(rec.Service.Node) || rec.Check != nil && own(rec.Check.Node) {
			if err := to.Add(rec); err != nil {
				return err
			}
		}
	}
	return snapshot.SaveDetached(w, "", to.Done(from.Index()).Whole(), snapshot.Origin{Datacenter: a.cfg.Self.Datacenter})
}

// SaveEmpty takes the place of SaveOwn for a host whose agent does not run.
func SaveEmpty(w io.Writer, datacenter string) error {
	return snapshot.SaveDetached(w, "", state.NewLoader(nil).Done(1).Whole(), snapshot.Origin{Datacenter: datacenter})
}
