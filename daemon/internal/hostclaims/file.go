package hostclaims

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/datadir/format"
	"berth/internal/datadir/sealed"
)

const (
	fileName    = "host-claims.json"
	fileVersion = 1
)

type file struct {
	Version   int
	Conflicts []conflict
}

func (a *Arbiter) path() string { return filepath.Join(a.cfg.DataDir, fileName) }

// load fails only for a newer format, which the next save would overwrite.
func (a *Arbiter) load() error {
	if a.cfg.DataDir == "" {
		return nil
	}
	var f file
	data, err := sealed.Read(a.path(), a.cfg.Logger)
	if err == nil {
		err = format.CheckJSON(a.path(), data, "Version", fileVersion)
	}
	if err == nil {
		err = json.Unmarshal(data, &f)
	}
	switch {
	case err == nil:
		for _, c := range f.Conflicts {
			a.conflicts[c.claim] = &c
		}
	case errors.Is(err, format.ErrNewer):
		return err
	case !errors.Is(err, fs.ErrNotExist):
		a.cfg.Logger.Warn("the owners of host names cannot be read, so the catalog decides",
			"file", a.path(), "err", err)
	}
	return nil
}

func (a *Arbiter) encode() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	f := file{Version: fileVersion}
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
	if a.cfg.DataDir == "" || bytes.Equal(data, a.saved) {
		return
	}
	if err := sealed.Write(a.path(), data, 0o600); err != nil {
		a.cfg.Logger.Warn("saving the owners of host names failed", "err", err)
		return
	}
	a.saved = data
}
