package userdata

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/clusterid"
	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store/consensus"
	"berth/store/fsm"
	"berth/store/internal/snapshot"
	"berth/store/state"
)

// Salvage reads raft files that no agent uses, from a temporary copy below scratch.
func (s Server) Salvage(raft fs.FS, scratch string, other recovery.Baseline) (recovery.Salvage, error) {
	dir, err := os.MkdirTemp(scratch, ".salvage-")
	if err != nil {
		return recovery.Salvage{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // only its owner can read it
	if err := os.CopyFS(dir, raft); err != nil {
		return recovery.Salvage{}, err
	}
	var unreadable error
	log := slog.New(slog.DiscardHandler)
	machine := fsm.New(log, nil)
	machine.Fatal = func(err error) { unreadable = err }
	id, err := consensus.Salvage(consensus.Options{Dir: dir, Logger: log, Machine: machine, Fatal: machine.Fatal})
	if err = errors.Join(err, unreadable); err != nil {
		return recovery.Salvage{}, err
	}
	r := machine.State().Whole()
	changes := s.changes(r, other)
	report := plain.Each(changes, func(x row) string { return s.entry(r, x, other) })
	if len(report) == 0 && len(s.Kinds(r)) == 0 {
		return recovery.Salvage{}, nil
	}
	var archive bytes.Buffer
	err = snapshot.SaveDetached(&archive, dir, r, snapshot.Origin{Datacenter: s.Datacenter, Cluster: clusterid.Origin(id)})
	out := recovery.Salvage{Writes: count(changes, other.Since), Files: map[string][]byte{recovery.SnapshotFile: archive.Bytes()}}
	if len(report) > 0 {
		out.Report = frame(report, id, other.Since, r.Index())
	}
	for _, x := range changes {
		if x.revokes() {
			out.Revoked = append(out.Revoked, recovery.Row{Kind: x.what(), Key: x.Key, Name: x.Name, Created: x.Created})
		}
	}
	for name, entries := range keyFiles(r, changes) {
		out.Files[name], _ = json.MarshalIndent(apitypes.ExportKeys(entries), "", "\t") // strings, numbers and bytes
	}
	return out, err
}

func keyFiles(r *state.Reader, changes []row) map[string][]berth.KVEntry {
	files := map[string][]berth.KVEntry{}
	names := map[difference]string{onlyHere: recovery.NewKeysFile, disputed: recovery.DisputedKeysFile}
	for _, x := range changes {
		if name := names[x.difference]; x.rec.KV != nil && name != "" {
			files[name] = append(files[name], *x.rec.KV)
		}
	}
	_, all := r.KVList(nil, "")
	for _, kv := range all {
		files[recovery.AllKeysFile] = append(files[recovery.AllKeysFile], *kv)
	}
	return files
}
