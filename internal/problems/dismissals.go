package problems

import (
	"log/slog"
	"slices"
	"strings"
	"sync"

	"berth/internal/datadir"
)

// Dismissals are the kinds of findings that an operator has accepted for good on one agent.
type Dismissals struct {
	file datadir.File

	mu    sync.Mutex // guards kinds
	kinds []string   // also those of later releases
}

// LoadDismissals reads them from a data directory. Without one they last until the agent ends.
func LoadDismissals(dataDir string, log *slog.Logger) (*Dismissals, error) {
	d := &Dismissals{file: datadir.Dismissed.In(dataDir)}
	_, err := d.file.Load(log, func(body []byte) error {
		d.kinds = strings.Fields(string(body))
		return nil
	})
	return d, err
}

// Add dismisses a kind whose row allows that, and ignores any other.
func (d *Dismissals) Add(k Kind) error {
	if !table[k].dismissible {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	kinds := sortedSet(append(slices.Clone(d.kinds), string(k)))
	if err := d.file.Save(strings.Join(kinds, "\n") + "\n"); err != nil {
		return err
	}
	d.kinds = kinds
	return nil
}

// Filter removes the dismissed findings.
func (d *Dismissals) Filter(list []Finding) []Finding {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(list, func(f Finding) bool { return slices.Contains(d.kinds, string(f.Kind)) })
}
