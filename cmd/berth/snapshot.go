package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
	"berth/internal/dropin/consulsnap"
	"berth/store/archive"
)

var snapshotSpecs = []spec{
	{
		name: "snapshot save", args: "FILE", synopsis: "Save the servers' state to a file",
		help: "An existing file is replaced only after the new one has been checked.",
		make: func() action { return new(snapshotSave) },
	},
	{name: "snapshot restore", args: "FILE", synopsis: "Restore the servers' state from a file", make: func() action { return new(snapshotRestore) }},
	{name: "snapshot inspect", args: "FILE", synopsis: "Show what a snapshot file contains", make: func() action { return new(snapshotInspect) }},
}

type snapshotSave struct {
	append string
}

func (c *snapshotSave) flags(f *flagSet) {
	f.server()
	f.StringVar(&c.append, "append-filename", "", "put into the file's name: version, dc, node and status, comma-separated")
}

func (c *snapshotSave) run(e *env, args []string) int {
	if len(args) != 1 {
		return e.errorf("Error: snapshot save needs one FILE")
	}
	name, err := c.fileName(e, args[0])
	if err != nil {
		return e.errorf("Error: %v", err)
	}
	if disk.Special(name) {
		return e.errorf("Error: %s is a directory, a device or a pipe: name a regular file", name)
	}
	resp, err := e.agent.Open(e.ctx, http.MethodGet, "/v1/snapshot", nil, nil)
	if err != nil {
		return e.errorf("Error saving snapshot: %v", err)
	}
	defer resp.Body.Close()
	body := e.progress("Saving", resp.Body)
	info, err := storeSnapshot(name, body)
	body.done()
	if err != nil {
		return e.errorf("Error saving snapshot: %v", err)
	}
	e.printf("Saved and verified snapshot to index %d", info.Index)
	return 0
}

// fileName adds the values for -append-filename before the extension.
func (c *snapshotSave) fileName(e *env, name string) (string, error) {
	if c.append == "" {
		return name, nil
	}
	self, err := e.self(e.ctx)
	if err != nil {
		return "", fmt.Errorf("query agent: %w", err)
	}
	parts := map[string]string{"version": self.Config.Version, "dc": self.Config.Datacenter, "node": self.Config.NodeName}
	ext := filepath.Ext(name)
	base := strings.TrimSuffix(name, ext)
	for p := range strings.SplitSeq(c.append, ",") {
		v, ok := parts[strings.TrimSpace(p)]
		if !ok {
			return "", fmt.Errorf("-append-filename %q: use version, dc and node", p)
		}
		base += "-" + v
	}
	return base + ext, nil
}

// storeSnapshot writes to a temporary file, checks it, and renames it.
func storeSnapshot(name string, r io.Reader) (*archive.Meta, error) {
	tmp, err := os.CreateTemp(filepath.Dir(name), ".snapshot-*")
	if err != nil {
		return nil, err
	}
	defer os.Remove(tmp.Name())
	defer tmp.Close()
	if _, err := io.Copy(tmp, r); err != nil {
		return nil, err
	}
	if err := tmp.Sync(); err != nil {
		return nil, err
	}
	info, err := readSnapshotState(tmp.Name(), func(io.Reader, int64) error { return nil })
	if err != nil {
		return nil, fmt.Errorf("what the agent sent: %w", err)
	}
	return info, os.Rename(tmp.Name(), name)
}

type snapshotRestore struct{}

func (c *snapshotRestore) flags(f *flagSet) {
	f.http()
	f.datacenter("datacenter to restore; empty is the agent's own")
}

func (c *snapshotRestore) run(e *env, args []string) int {
	if len(args) != 1 {
		return e.errorf("Error: snapshot restore needs one FILE")
	}
	var report *consulsnap.Report
	_, err := readSnapshotState(args[0], func(r io.Reader, _ int64) (err error) {
		if in := bufio.NewReader(r); consulsnap.Detect(in) {
			report, err = consulsnap.Inspect(in, func(consulsnap.Record) {})
		}
		return err
	})
	if err != nil {
		return e.errorf("Error: %v", err)
	}
	f, err := os.Open(args[0])
	if err != nil {
		return e.errorf("Error opening snapshot: %v", err)
	}
	defer f.Close()
	body := e.progress("Restoring", bufio.NewReader(f))
	resp, err := e.agent.Open(e.ctx, http.MethodPut, "/v1/snapshot", nil, body)
	body.done()
	if err != nil {
		return e.errorf("Error restoring snapshot: %v", err)
	}
	resp.Body.Close()
	e.printf("Restored snapshot")
	e.consulReport("Left out of Consul's snapshot:", report)
	e.warnOfOtherDatacenter()
	return 0
}

// warnOfOtherDatacenter looks for restored hosts that cannot return. It is silent if the restore
// has taken this command's permissions away.
func (e *env) warnOfOtherDatacenter() {
	e.agent.Warn = nil // of a filtered list, which the user has not asked for
	var own []string   // the first is the agent's
	var nodes []struct{ Datacenter string }
	if e.agent.Get(e.ctx, "/v1/catalog/datacenters", nil, &own) != nil ||
		e.agent.Get(e.ctx, "/v1/catalog/nodes", nil, &nodes) != nil {
		return
	}
	for _, n := range nodes {
		if n.Datacenter != "" && len(own) > 0 && !slices.Contains(own, n.Datacenter) {
			e.errorf("Warning: the snapshot is of datacenter %s, and this is %s. Its hosts return "+
				"only to servers that have datacenter: %[1]s in their configuration.", n.Datacenter, own[0])
			return
		}
	}
}

// consulReport prints nothing for nil, which stands for a snapshot of berth.
func (e *env) consulReport(title string, report *consulsnap.Report) {
	if report != nil {
		e.snapshotFindings(title, report.LeftOut)
		e.snapshotFindings("Needs attention after the restore:", report.Warnings)
	}
}

func (e *env) snapshotFindings(title string, all consulsnap.Findings) {
	if len(all) == 0 {
		return
	}
	e.printf("")
	e.printf("%s", title)
	for _, f := range all {
		e.printf("  %s", f.String())
	}
}

// readSnapshotState checks a snapshot file and calls rows with its state.bin.
func readSnapshotState(name string, rows func(io.Reader, int64) error) (*archive.Meta, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	defer f.Close()
	// The checksums decide whether the file is corrupt. Rows that cannot be read may be newer.
	var rowsErr error
	meta, err := archive.Read(bufio.NewReader(f), func(r io.Reader, size int64) error {
		rowsErr = rows(r, size)
		return nil
	})
	if errors.Is(err, format.ErrNewer) {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a snapshot, or a damaged one: %w", name, err)
	}
	if rowsErr != nil {
		return nil, fmt.Errorf("%s: %w", name, rowsErr)
	}
	return meta, nil
}
