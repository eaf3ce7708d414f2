package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
)

// maxRecord bounds the size of a record, which holds each changed file twice.
const maxRecord = 32 << 20

// errNotRoots is for a file that root must not act on. The agent's user can replace any file in the data directory, but
// cannot make one that belongs to root.
var errNotRoots = errors.New("can be written by another user than root, so root does not act on it")

// trusted reports whether this process may act on a file.
func trusted(e hostfile.Entry) bool {
	return os.Geteuid() != 0 || e.UID == 0 && (e.Kind != hostfile.Plain || e.Mode&0o022 == 0)
}

// readTrusted is os.ReadFile, except that root follows no link and reads only what no other user can write.
func readTrusted(path string) ([]byte, error) {
	if os.Geteuid() != 0 {
		return os.ReadFile(path)
	}
	switch e, err := hostfile.ReadUpTo(path, maxRecord); {
	case err != nil:
		return nil, err
	case e.Kind == hostfile.Absent:
		return nil, fs.ErrNotExist
	case e.Kind != hostfile.Plain || !trusted(e):
		return nil, errNotRoots
	default:
		return e.Data, nil
	}
}

// Read reads one record. It returns hostdns.ErrNotInstalled if there is none at path.
func Read(path string) (*Record, error) {
	file := datadir.HostDNS.At(path)
	file.ReadFile = readTrusted
	r, ok, err := datadir.LoadJSON[*Record](file, nil)
	switch {
	case errors.Is(err, errNotRoots):
		return nil, fmt.Errorf("%s %w. Check the files that it would restore (changes[].path, and changes[].before.data "+
			"in base64). If they are yours, run `install -D -m 600 %[1]s %[3]s`. If berth is not this host's resolver, delete it",
			path, errNotRoots, hostdns.StateCopy)
	case err != nil:
		return nil, err
	case !ok:
		return nil, hostdns.ErrNotInstalled
	}
	for i := range r.Changes {
		r.Changes[i].recognizeStep()
	}
	return r, nil
}

// Save writes root's copy of the record, and then the one in the data directory. Only the latter spells out the commands
// of the steps, because an earlier release uninstalls from it after a rollback.
func Save(h *hostdns.Host, r *Record) error {
	r.Format = datadir.HostDNS.Version
	own, err := r.encode(false)
	forReleases, err2 := r.encode(true)
	if err = errors.Join(err, err2); err == nil {
		err = putBoth(h, hostdns.RecordFile, forReleases, own)
	}
	if err != nil {
		return fmt.Errorf("save record: %w", err)
	}
	return nil
}

func (r *Record) encode(withCommands bool) (hostfile.Entry, error) {
	e := hostfile.Entry{Kind: hostfile.Plain, Mode: datadir.HostDNS.Mode, UID: os.Geteuid(), GID: os.Getegid()}
	out := *r
	out.Changes = nil
	for _, c := range r.Changes {
		if c.Path == "" && c.Step == "" {
			continue
		}
		if c.Before.Kind == hostfile.Plain { // the record has its content, which must not be readable by more users
			e.Mode &= c.Before.Mode | 0o600
		}
		c.LegacyDo, c.LegacyUndo = nil, nil
		if withCommands {
			c.LegacyDo, c.LegacyUndo = c.Do(), c.Undo()
		}
		out.Changes = append(out.Changes, c)
	}
	if r.Rollback != nil { // it has the content of files too
		for _, c := range r.Rollback.Changes {
			if c.After.Kind == hostfile.Plain {
				e.Mode &= c.After.Mode | 0o600
			}
		}
	}
	data, err := json.MarshalIndent(out, "", "  ")
	e.Data = append(data, '\n')
	return e, err
}

// Forget removes the record and the saved upstreams.
func Forget(h *hostdns.Host) error {
	if err := os.RemoveAll(h.Path(hostdns.CopyDir)); err != nil {
		return err
	}
	_ = os.Remove(h.Path(hostdns.StandbyRules)) // only some installations have it, and nothing reads it now
	err := os.Remove(h.Path(hostdns.RecordFile))
	if uerr := os.Remove(h.Path(hostdns.UpstreamsFile)); err == nil && !errors.Is(uerr, fs.ErrNotExist) {
		err = uerr
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
