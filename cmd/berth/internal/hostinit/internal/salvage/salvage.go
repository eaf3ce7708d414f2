// Package salvage exports the data of a server that gives up its raft log, and reports what the next cluster lacks.
package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/internal/datadir"
	"berth/internal/datadir/format"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store"
)

// pendingVersion is that of the mark with which the next run finishes the export of one that has failed or was killed.
const pendingVersion = 1

type pendingExport struct {
	Version uint64
	recovery.Baseline
}

// Exporter works on one data directory.
type Exporter struct {
	DataDir string
	Store   store.Config                     // of the server, as store.Salvage needs it
	Owner   hostfs.Owner                     // of DataDir
	Agent   localagent.Agent                 // of DataDir
	Running bool                             // else the files are read
	Say     func(format string, args ...any) // prints a line
}

// Announce says what this server is about to set aside. It reports whether that may be anything which other lacks.
func (e Exporter) Announce(ctx context.Context, next recovery.Baseline, other string) (loses bool) {
	writes, err := e.lackingIn(ctx, next)
	switch {
	case err != nil, next.Rows == nil && len(writes) == 0: // as from an agent of 0.4.0, or corrupt files
		e.Say("This server may have writes or deletions that %s lacks. Its data is moved aside, in %s.", other, e.DataDir)
	case len(writes) > 0:
		e.Say("This server has changes that %s lacks: %v. Its data is moved aside, and saved in %s.", other, writes, e.DataDir)
	}
	if next.Since > 0 && lacksNames(next) && len(writes) > 0 {
		e.Say("That cluster runs an older release. To keep deletions and revocations, upgrade its servers first.")
	}
	return err != nil || next.Rows == nil || len(writes) > 0
}

// lacksNames reports whether the rows are those of 0.5.0.
func lacksNames(next recovery.Baseline) bool {
	for _, row := range next.Rows {
		if row.Hash != "" {
			return row.Kind == ""
		}
	}
	return false
}

func (e Exporter) lackingIn(ctx context.Context, next recovery.Baseline) (writes recovery.Writes, err error) {
	if e.Running {
		err = e.Agent.Admin.Call(ctx, http.MethodPost, recovery.PathWrites, nil, next, &writes)
		return writes, err
	}
	root, err := hostfs.OpenRoot(e.DataDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	found, err := e.readRaft(root, ".", next)
	return found.Writes, err
}

// readRaft works on a copy. Root keeps it outside the data directory, because it follows no path that another user controls.
func (e Exporter) readRaft(root hostfs.Root, dir string, next recovery.Baseline) (recovery.Salvage, error) {
	raft, err := fs.Sub(root.FS(), path.Join(dir, datadir.Raft.Name))
	if err != nil {
		return recovery.Salvage{}, err
	}
	cfg := e.Store
	if cfg.DataDir = e.DataDir; e.Owner.UID != os.Geteuid() {
		cfg.DataDir = os.TempDir()
	}
	return store.Salvage(cfg, raft, next)
}

// MarkPending precedes the move of the raft files into dir. The agent's user may look for the mark.
func MarkPending(root hostfs.Root, dir string, next recovery.Baseline) error {
	text, _ := json.Marshal(pendingExport{pendingVersion, next}) // strings and numbers
	return errors.Join(root.MkdirAll(dir, 0o700), root.Chmod(dir, 0o711), hostfs.Self.Create(root, path.Join(dir, recovery.PendingFile), text))
}

func readPending(files fs.FS, dir string) (recovery.Baseline, error) {
	var pending pendingExport
	text, err := fs.ReadFile(files, path.Join(dir, recovery.PendingFile))
	if err == nil {
		err = json.Unmarshal(text, &pending)
	}
	return pending.Baseline, cmp.Or(err, format.Check(recovery.PendingFile, pending.Version, pendingVersion))
}

// Finish exports the logs that were moved aside, and repeats their revocations. Any earlier export would miss the writes of
// the agent's last moments. It warns of each failure, but returns only a lack of space: corrupt files would fail every later run too.
func (e Exporter) Finish(ctx context.Context) (failed error) {
	root, err := hostfs.OpenRoot(e.DataDir)
	if err != nil { // then nothing was moved
		return nil
	}
	defer func() { _ = root.Close() }()
	marks, _ := fs.Glob(root.FS(), "before-*/"+recovery.PendingFile) // the pattern is valid
	for _, mark := range marks {
		err := e.export(ctx, root, path.Dir(mark))
		if err == nil {
			_ = root.Remove(mark) // else the next run repeats the export
			continue
		}
		_ = root.Chtimes(mark, time.Time{}, time.Now().Add(-recovery.ExportTime)) // else doctor reports it later
		if errors.Is(err, errStillValid) {
			e.Say("\nWarning: %v. When the agent has a leader, run `berth init -join TOKEN` here again. Or run the commands "+
				"above, and remove %s.", err, filepath.Join(e.DataDir, mark))
		} else {
			e.Say("Warning: this server's former data in %s is not exported: %v. Tokens that only its side has revoked may be "+
				"valid again. %s", filepath.Join(e.DataDir, path.Dir(mark)), err, problems.ExportRemedy)
		}
		if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			failed = fmt.Errorf("this host is set up, but its former data is not exported: %w", err)
		}
	}
	return failed
}

func (e Exporter) export(ctx context.Context, root hostfs.Root, dir string) error {
	if _, err := root.Stat(path.Join(dir, datadir.Raft.Name)); errors.Is(err, fs.ErrNotExist) { // killed before the move
		return nil
	}
	next, err := readPending(root.FS(), dir)
	if err != nil {
		return err
	}
	saved, err := e.readRaft(root, dir, next)
	if err != nil {
		return err
	}
	var unrevoked error
	isRecovery := strings.HasPrefix(dir, recovery.KeptPrefix) // its backup may be meant to bring tokens back
	if len(saved.Revoked) > 0 && !isRecovery {
		unrevoked = e.revoke(ctx, &saved)
	}
	if socket := filepath.Join(e.DataDir, enroll.CLISocket); len(saved.Report) > 0 {
		saved.Files[recovery.ReportFile] = fmt.Appendf(nil, script, plain.Shell(socket), strings.Join(saved.Report, "\n"))
	}
	if len(saved.Writes) > 0 {
		e.Say("\nThe cluster lacks these changes of this server: %v.", saved.Writes)
	}
	if next.Since > 0 && (next.Rows == nil || lacksNames(next)) {
		e.Say("Warning: the two sides could not be compared in full. Tokens and other data that only this side has deleted are back: " +
			"check `berth acl token list` and `berth join-token list`.")
	}
	for _, t := range saved.Revoked {
		e.Say("Warning: the token %q is valid again. To revoke it, run: berth acl token delete -accessor-id %s", t.Name, plain.Shell(t.Key))
	}
	for _, file := range exports {
		if content := saved.Files[file.name]; content != nil {
			name := path.Join(dir, file.name)
			if err := hostfs.Self.Create(root, name, content); err != nil {
				return err
			}
			shown := filepath.Join(e.DataDir, name)
			if file.name == recovery.ReportFile && e.Owner.UID != hostfs.Self.UID {
				if shown, err = copyReport(content); err != nil {
					return err
				}
			}
			e.Say("%s%s", file.intro, plain.Shell(shown))
		}
	}
	return unrevoked
}

// copyReport puts the report where the agent's user cannot replace it, because root will run it.
func copyReport(content []byte) (file string, err error) {
	dir, err := os.MkdirTemp("", "berth-report-")
	if err != nil {
		return "", err
	}
	file = filepath.Join(dir, recovery.ReportFile)
	return file, os.WriteFile(file, content, 0o600)
}

const script = `# Each entry repeats a change that the cluster lacks. Review them, and run this file as root on this server.
# If an entry fails, the others still run, and the last line counts the failures. Mend or remove those, and run the file again.
# Changes of ACLs are only listed, because they can widen the permissions of other tokens: make them by hand.
set -e; hash base64 curl grep; failures=0; unread=false; repeated=; why=
fail() { printf 'Failed: %%s\n' "$what" >&2; failures=$((failures + 1)); unread=false; }
skip() { if $unread; then fail; else printf 'Skipped %%s: %%s\n' "$what" "${why:-it has changed in the cluster}" >&2; fi; why=; }
api() { # METHOD PATH [BODY [DECODER]]
	out=$(printf %%s "$3" | ${4:-cat} |
		curl -sS --path-as-is -w ' %%{http_code}' --unix-socket %s -X "$1" --data-binary @- "http://localhost/v1/$2") ||
		out='no whole response'
	case "${out##* } $1 $2 $out" in
	"200 $1 $2 false"*) skip ;;
	200* | "404 GET"*) ;;
	*) printf '%%s\n' "$1 $2: $out" >&2; false ;;
	esac
}
get() { api GET "$1" || { unread=true; false; }; }
readmark() { if [ -z "$repeated" ]; then get "$mark?raw" && repeated=0${out%% *}; fi; }
unrepeated() { readmark || return; [ "$1" -gt "$repeated" ] || { why='an earlier run has covered it'; false; }; }
indexes() { printf %%s "$out" | grep -oE '"ModifyIndex":[0-9]+'; }
found() { [ -n "$(indexes)" ]; } # by the last request
unchanged() { get "$1" || return; for i in $(indexes); do [ "${i#*:}" -le "$since" ] || return; done; }
finish() { # INDEX
	what='the key that notes this run'
	if [ $failures = 0 ] && unrepeated "$1"; then api PUT "$mark" "$1" || fail; elif $unread; then fail; fi
	[ $failures = 0 ] || { echo "Failed entries: $failures" >&2; exit 1; }
}
%s
`

var exports = []struct{ name, intro string }{
	{recovery.ReportFile, "A report names each difference with the command that repeats it. It only lists changes of " +
		"policies, roles and tokens: make those by hand. Review the report, and run it here:\n\n  sh "},
	{recovery.NewKeysFile, "\nTo add only the keys that this server's side has changed, run this instead, on any server. Unlike the " +
		"report, it overwrites the cluster's values:\n\n  berth kv import @"},
	{recovery.DisputedKeysFile, "\nThe other side has changed some keys too, or may have deleted them. To put this " +
		"server's values in their place, review the file and run:\n\n  berth kv import @"},
	{recovery.AllKeysFile, "\nAll its former keys are in "},
	{recovery.SnapshotFile, "These files contain secrets, so remove them when you are done. A snapshot of all its former data is "},
}
