package hostclaims

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"berth/internal/datadir"
)

type file struct {
	Version   uint64
	Conflicts []conflict
}

// load fails only for a newer format, which the next save would overwrite.
func (a *Arbiter) load() error {
	f, _, err := datadir.LoadJSON[file](datadir.HostClaims.In(a.cfg.DataDir), a.cfg.Logger)
	for _, c := range f.Conflicts {
		a.conflicts[c.claim] = &c
	}
	return err
}

func (a *Arbiter) encode() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := file{Version: datadir.HostClaims.Version}
	for _, c := range a.conflicts {
		f.Conflicts = append(f.Conflicts, *c)
	}
	slices.SortFunc(f.Conflicts, func(x, y conflict) int {
		return strings.Compare(x.String(), y.String())
	})
	data, _ := json.Marshal(f) // plain values
	return data
}

// save writes the file if the conflicts have changed.
func (a *Arbiter) save() {
	data := a.encode()
	if bytes.Equal(data, a.saved) {
		return
	}
	if err := datadir.HostClaims.In(a.cfg.DataDir).Write(data); err != nil {
		a.cfg.Logger.Warn("saving the owners of host names failed", "err", err)
		return
	}
	a.saved = data
}
