package clustercmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
	"berth/internal/dropin/consulsnap"
	"berth/internal/join/clusterid"
	"berth/internal/text/plain"
	"berth/store"
	"berth/store/archive"
)

var snapshotSpecs = []cli.Spec{
	{
		Name: "snapshot save", Args: "FILE", Synopsis: "Save the servers' state to a file",
		Help: "An existing file is replaced only after the new one has been checked.",
		New:  func() cli.Action { return new(snapshotSave) },
	},
	{Name: "snapshot restore", Args: "FILE", Synopsis: "Restore the servers' state from a file", New: func() cli.Action { return new(snapshotRestore) }},
	{Name: "snapshot inspect", Args: "FILE", Synopsis: "Show what a snapshot file contains", New: func() cli.Action { return new(snapshotInspect) }},
}

type snapshotSave struct {
	append string
}

func (c *snapshotSave) Flags(f *cli.FlagSet) {
	f.Server()
	f.StringVar(&c.append, "append-filename", "", "put into the file's name: version, dc, node and status, comma-separated")
}

func (c *snapshotSave) Run(e *cli.Env, args []string) int {
	if len(args) != 1 {
		return e.Errorf("Error: snapshot save needs one FILE")
	}
	name, err := c.fileName(e, args[0])
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if disk.Special(name) {
		return e.Errorf("Error: %s is a directory, a device or a pipe: name a regular file", name)
	}
	snapshot, err := e.Agent.Operator().SaveSnapshot(e.Ctx)
	if err != nil {
		return e.Errorf("Error saving snapshot: %v", err)
	}
	defer func() { _ = snapshot.Close() }()
	body := e.Progress("Saving", snapshot)
	info, err := storeSnapshot(name, body)
	body.Done()
	if err != nil {
		return e.Errorf("Error saving snapshot: %v", err)
	}
	e.Printf("Saved and verified snapshot to index %d", info.Index)
	return 0
}

// fileName adds the values for -append-filename before the extension.
func (c *snapshotSave) fileName(e *cli.Env, name string) (string, error) {
	if c.append == "" {
		return name, nil
	}
	self, err := e.Agent.Agent().Self(e.Ctx)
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
	defer func() { _ = os.Remove(tmp.Name()) }()
	defer func() { _ = tmp.Close() }()
	if _, err := io.Copy(tmp, r); err != nil {
		return nil, err
	}
	if err := tmp.Sync(); err != nil {
		return nil, err
	}
	var ofConsul bool
	file := &snapshotFile{name: tmp.Name()}
	info, err := readSnapshotState(file, func(r io.Reader, _ int64) error {
		ofConsul = consulsnap.Detect(bufio.NewReader(r))
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("what the agent sent: %w", err)
	}
	if !ofConsul { // Consul can restore more than berth can convert
		if err := checkRestorable(file); err != nil {
			return nil, keepUnverified(tmp.Name(), name+".unverified", err)
		}
	}
	return info, os.Rename(tmp.Name(), name)
}

// keepUnverified keeps a file that a restore would refuse, because it may be the only copy of the data.
func keepUnverified(tmp, name string, refusal error) error {
	if err := os.Rename(tmp, name); err != nil {
		return errors.Join(refusal, err)
	}
	return fmt.Errorf("%w. It was kept as %s: also save the keys with `berth kv export`", refusal, name)
}

// checkRestorable says why a restore would refuse a file whose checksums match. It accepts the state of a newer version or
// of an unknown program, which only its writer can validate.
func checkRestorable(file *snapshotFile) error {
	f, err := file.open()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	err = store.VerifySnapshot(bufio.NewReader(f))
	if err == nil || errors.Is(err, format.ErrNewer) || errors.Is(err, format.ErrForeign) {
		return nil
	}
	return fmt.Errorf("this version of berth cannot restore the snapshot: %w", err)
}

type snapshotRestore struct{ yes bool }

func (c *snapshotRestore) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to restore; empty is the agent's own")
	f.BoolVar(&c.yes, "yes", false, "do not ask before restoring the snapshot of another datacenter or cluster")
}

func (c *snapshotRestore) Run(e *cli.Env, args []string) int {
	if len(args) != 1 {
		return e.Errorf("Error: snapshot restore needs one FILE")
	}
	file := &snapshotFile{name: args[0]}
	content, _, err := new(snapshotInspect).read(file) // the servers may know rows that this program does not
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if !c.yes && !confirmOrigin(e, content.Meta.Datacenter, content.Meta.Cluster) {
		return e.Errorf("Nothing was changed.")
	}
	f, err := file.open()
	if err != nil {
		return e.Errorf("Error opening snapshot: %v", err)
	}
	defer func() { _ = f.Close() }()
	body := e.Progress("Restoring", bufio.NewReader(f))
	err = e.Agent.Operator().RestoreSnapshot(e.Ctx, body)
	body.Done()
	if err != nil {
		return e.Errorf("Error restoring snapshot: %v", err)
	}
	e.Printf("Restored snapshot")
	consulReport(e, "Left out of Consul's snapshot:", content.Consul)
	warnOfOtherDatacenter(e)
	return 0
}

// confirmOrigin asks at a terminal before the snapshot of one datacenter or cluster replaces the state of another.
func confirmOrigin(e *cli.Env, saved, cluster string) bool {
	if saved == "" || !e.HasKeyboard() || e.Width() == 0 {
		return true
	}
	target := e.Flags.Client.Datacenter
	if target == "" {
		own, err := e.Agent.Catalog().Datacenters(e.Ctx) // the first is the agent's
		if err != nil || len(own) == 0 {
			return true // the restore says what is wrong with the agent
		}
		target = own[0]
	}
	origin := "datacenter " + plain.Line(saved)
	if strings.EqualFold(saved, target) {
		if !isOtherCluster(e, target, cluster) {
			return true
		}
		origin = "another cluster with the same name"
	}
	return e.Ask(e.Ctx, fmt.Sprintf("The snapshot is of %s. Replace all data of %s with it?", origin, plain.Line(target)))
}

// isOtherCluster can tell only for the agent's own datacenter.
func isOtherCluster(e *cli.Env, datacenter, cluster string) bool {
	self, err := e.Agent.Agent().Self(e.Ctx)
	return err == nil && strings.EqualFold(self.Config.Datacenter, datacenter) &&
		clusterid.Relate(self.Stats["consul"]["cluster_id"], cluster) == clusterid.Unrelated
}

// warnOfOtherDatacenter looks for restored hosts that cannot return. It is silent if the restore
// has taken this command's permissions away.
func warnOfOtherDatacenter(e *cli.Env) {
	e.Agent.Warn = nil                               // of a filtered list, which the user has not asked for
	own, err := e.Agent.Catalog().Datacenters(e.Ctx) // the first is the agent's
	if err != nil {
		return
	}
	nodes, err := e.Agent.Catalog().Nodes(e.Ctx, client.CatalogQuery{})
	if err != nil {
		return
	}
	for _, n := range nodes {
		if n.Datacenter != "" && len(own) > 0 && !slices.Contains(own, n.Datacenter) {
			e.Errorf("Warning: the snapshot is of datacenter %s, and this is %s. Its hosts return "+
				"only to servers that have datacenter: %[1]s in their configuration.", n.Datacenter, own[0])
			return
		}
	}
}

// consulReport prints nothing for nil, which stands for a snapshot of berth.
func consulReport(e *cli.Env, title string, report *consulsnap.Report) {
	if report != nil {
		snapshotFindings(e, title, report.LeftOut)
		snapshotFindings(e, "Needs attention after the restore:", report.Warnings)
	}
}

func snapshotFindings(e *cli.Env, title string, all consulsnap.Findings) {
	if len(all) == 0 {
		return
	}
	e.Printf("")
	e.Printf("%s", title)
	for _, f := range all {
		e.Printf("  %s", f.String())
	}
}

// readSnapshotState checks a snapshot file and calls rows with its state.bin.
func readSnapshotState(file *snapshotFile, rows func(io.Reader, int64) error) (*archive.Meta, error) {
	f, err := file.open()
	if err != nil {
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	defer func() { _ = f.Close() }()
	// The checksums decide whether the file is corrupt. Rows that cannot be read may be newer.
	var rowsErr error
	meta, err := archive.Read(bufio.NewReader(f), func(r io.Reader, size int64) error {
		rowsErr = rows(r, size)
		return nil
	})
	if errors.Is(err, format.ErrNewer) {
		return nil, fmt.Errorf("%s: %w", file.name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a snapshot, or a damaged one: %w", file.name, err)
	}
	if rowsErr != nil {
		return nil, fmt.Errorf("%s: %w", file.name, rowsErr)
	}
	return meta, nil
}
