package agent

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/dropin/consuldir"
)

// Consul's files stay, so the journal of registrations records which of them were taken over. A
// receipt follows its entry in the same file: after a crash the entry is at worst written again.
// Older versions keep these keys and ignore them.
const (
	keyTakeover = "takeover" // takeoverHeader
	keyReceipt  = "consul:"  // + key of the entry: receipt
)

type takeoverHeader struct {
	Version uint64
	Run     string // consuldir.LastRun at the last start
	// Since is when a version without takeover last wrote the journal. Its users registered again
	// what they wanted to keep, so older files are obsolete.
	Since time.Time `json:",omitzero"`
}

type receipt struct {
	consuldir.File
	Run       string // consuldir.LastRun
	Inherited bool   // no client has registered the entry with berth since
}

// outdatedBy reports whether the entry was registered with Consul again. A new time alone does not
// tell: a copy of the directory has one too.
func (r receipt) outdatedBy(now receipt) bool {
	return r.Digest != now.Digest || r.consulRan(now.Run) && !r.Modified.Equal(now.Modified)
}

func (r receipt) consulRan(run string) bool { return run != "" && run != r.Run }

// takeover copies a Consul agent's registrations into the journals, before those are loaded.
type takeover struct {
	*host
	dir, run string
	header   takeoverHeader
	states   map[string]consuldir.TTLState
	own      idSet // keys in the journal
	refused  idSet // IDs of services
	taken    int
}

func (h *host) takeOver(dir string) error {
	found := consuldir.Read(dir)
	t := takeover{host: h, dir: dir, run: consuldir.LastRun(dir), states: found.States}
	t.own, t.refused = idSet{}, idSet{}
	if err := t.loadReceipts(); err != nil {
		return err
	}
	for _, err := range found.Errors {
		h.log.Error("a file of Consul is skipped: repair it or its permissions and restart, "+
			"or register its service or check again", "err", err)
	}
	for _, e := range found.Entries {
		if err := t.take(e); err != nil {
			h.log.Error("a registration of Consul is not taken over",
				"file", filepath.Join(dir, e.File.Name), "err", err)
		}
	}
	t.removeDeregistered()
	if t.header.Run != t.run {
		t.header.Run = t.run
		_ = h.registrations.Set(keyTakeover, t.header) // it was encoded before
	}
	if t.taken > 0 {
		h.log.Info("took over services and checks from Consul", "dir", dir, "count", t.taken)
	}
	if err := errors.Join(h.statuses.Commit(), h.registrations.Commit()); err != nil {
		h.log.Warn("the takeover from Consul is not saved yet; trying again", "err", err)
	}
	return nil
}

func (t *takeover) loadReceipts() (err error) {
	file := datadir.Takeover.In(t.cfg.DataDir)
	t.receipts = map[string]receipt{}
	t.registrations.Entries(func(key string, value []byte) {
		t.own.add(key)
		var r receipt
		if entry, ok := strings.CutPrefix(key, keyReceipt); ok && json.Unmarshal(value, &r) == nil {
			t.receipts[entry] = r
		} else if key == keyTakeover {
			if err = file.CheckVersion(value); err == nil {
				err = json.Unmarshal(value, &t.header)
			}
		}
	})
	if err != nil || t.header.Version != 0 {
		return err
	}
	t.header = takeoverHeader{Version: file.Version, Run: t.run}
	if info, err := os.Stat(file.Path); err == nil {
		t.header.Since = info.ModTime()
	}
	return t.registrations.Set(keyTakeover, t.header)
}

// take leaves no receipt for a refused entry, so the next start tries it again.
func (t *takeover) take(e consuldir.Entry) error {
	key := journalKey(e)
	last, seen := t.receipts[key]
	now := receipt{File: e.File, Run: t.run}
	switch {
	case seen && !last.outdatedBy(now):
		if !last.consulRan(t.run) && last.Modified.Equal(now.Modified) {
			return nil
		}
		if last.consulRan(t.run) {
			t.takeTTL(e.Check)
		}
		now.Inherited = last.Inherited
	case !seen && (e.File.Modified.Before(t.header.Since) || t.superseded(key)):
		t.log.Warn("a registration of Consul is older than berth's own and is not taken over",
			"entry", key, "file", filepath.Join(t.dir, e.File.Name))
	default:
		if err := t.register(key, e); err != nil {
			return err
		}
		now.Inherited = true
		t.taken++
	}
	t.setReceipt(key, now)
	return nil
}

// superseded reports whether a client has registered an entry whose file was unusable so far.
func (t *takeover) superseded(key string) bool {
	_, own := t.own[key]
	return own && t.header.Run == t.run
}

func journalKey(e consuldir.Entry) string {
	switch {
	case e.Service != nil:
		return keyService + e.Service.ID
	case e.Check.Passive:
		return keyMaintenance + e.Check.ID
	}
	return keyCheck + e.Check.ID
}

// register applies the rules of the API, which decide about script checks too.
func (t *takeover) register(key string, e consuldir.Entry) error {
	if e.Service != nil {
		if _, _, err := t.rules.service(e.Service, berth.SourceAPI); err != nil {
			t.refused.add(e.Service.ID)
			return serviceError(e.Service, "Consul", err)
		}
		if len(e.Dropped) > 0 {
			t.log.Warn("a service of Consul is taken over without some fields",
				"service", e.Service.ID, "fields", e.Dropped)
		}
		return t.registrations.Set(key, e.Service)
	}
	if _, refused := t.refused[e.Check.ServiceID]; refused {
		return checkError(e.Check, "Consul", errors.New("its service was refused"))
	}
	if !e.Check.Passive {
		if _, err := t.rules.check(e.Check, berth.SourceAPI); err != nil {
			return checkError(e.Check, "Consul", err)
		}
	}
	t.takeTTL(e.Check)
	return t.registrations.Set(key, e.Check)
}

func (t *takeover) takeTTL(def *berth.CheckDefinition) {
	if def == nil || def.Kind() != berth.CheckTTL {
		return
	}
	if s, ok := t.states[def.ID]; ok {
		status := savedStatus{Status: s.Status, Output: s.Output, Deadline: time.Unix(s.Expires, 0)}
		_ = t.statuses.Set(def.ID, status) // with an absurd deadline the check starts critical
	}
}

// removeDeregistered follows Consul's deregistrations on a host that went back for a while. Files
// that vanish without a run of Consul were merely cleaned up.
func (t *takeover) removeDeregistered() {
	for key, r := range t.receipts {
		if !r.consulRan(t.run) {
			continue
		}
		if _, err := os.Lstat(filepath.Join(t.dir, r.Name)); errors.Is(err, fs.ErrNotExist) {
			t.log.Info("removing what was deregistered while Consul ran", "entry", key)
			t.registrations.Remove(key)
			t.registrations.Remove(keyReceipt + key)
			delete(t.receipts, key)
		}
	}
}

func (h *host) setReceipt(key string, r receipt) {
	h.receipts[key] = r
	if err := h.registrations.Set(keyReceipt+key, r); err != nil {
		h.log.Error("the takeover of a registration cannot be recorded", "entry", key, "err", err)
	}
}

// disinherit records that the service with this ID is no longer the one from Consul.
func (h *host) disinherit(id string) {
	if r := h.receipts[keyService+id]; r.Inherited {
		r.Inherited = false
		h.setReceipt(keyService+id, r)
	}
}
