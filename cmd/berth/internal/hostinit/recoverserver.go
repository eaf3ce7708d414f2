package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/portcheck"
	"berth/internal/datadir"
	"berth/internal/datadir/backupfile"
	"berth/internal/join/clusterid"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store"
	"berth/store/gossip"
)

// These steps of a recovery make this host a server with other files: those of a backup, or of a new cluster.

// newestBackup returns the path of this host's last scheduled backup, or "". If the host still knows its cluster, the
// backups of others do not count.
func (r *recoverer) newestBackup() string {
	if r.host.cfg == nil {
		return ""
	}
	files, _ := backupfile.List(cmp.Or(r.host.cfg.Backup.Directory, r.host.machine.backupDir)) // after an error it has none
	for _, f := range files {
		if strings.HasPrefix(r.host.status.Cluster, f.Cluster) || r.host.status.Cluster == "" || r.isUnused() {
			return f.Path
		}
	}
	return ""
}

// isUnused reports whether this host runs the lone server that the package starts, and has nothing there.
func (r *recoverer) isUnused() bool {
	alone := r.host.cfg != nil && r.host.file == "" && r.host.cfg.Store.Server && len(r.host.cfg.Store.Join.LAN) == 0
	return alone && r.hasNothing()
}

func (r *recoverer) hasNothing() bool {
	s := r.host.status
	return s.Peers+len(s.Members)+len(s.UserData)+len(s.Datacenters) == 0
}

func (r *recoverer) has(mark *datadir.Spec) bool { return exists(mark.In(r.host.dataDir).Path) }

func (r *recoverer) decideBackup(ctx context.Context, file string) (recovery.Plan, error) {
	if err := r.needsPackage(); err != nil {
		return recovery.Plan{}, err
	}
	archive, err := os.ReadFile(file)
	if err != nil {
		return recovery.Plan{}, fmt.Errorf("%w: name one of the .snap files in a server's %s", err, backupfile.DefaultDir)
	}
	if r.backup, err = store.ReadBackup(archive); err != nil {
		return recovery.Plan{}, fmt.Errorf("%s is no usable backup: %w", file, err)
	}
	if r.host.credentials != nil {
		r.backup.Learn(r.host.credentials.Roster)
	}
	if s := r.host.status; !r.inBackup() && s.HasLeader && s.Peers+len(s.Members)+len(s.Datacenters) > 0 {
		return recovery.Plan{}, fmt.Errorf("this host is in a working cluster with %s: use another host, or run `berth leave` "+
			"first. `berth snapshot restore FILE` puts a backup into a running cluster",
			problems.Names(slices.Concat(s.Members, s.Datacenters)))
	}
	if s := r.host.status; r.isForeign() && !r.replace && s.Server && s.Peers+len(s.UserData) > 0 {
		return recovery.Plan{}, fmt.Errorf("%s is a backup of another cluster: %s. This server has its own cluster's data, "+
			"perhaps the last copy. To recover that, run `berth recover` without a file. To set it aside for the backup, "+
			"add -replace", file, r.bothClusters())
	}
	r.backup.Replaces = []string{r.host.status.History}
	if r.backup.Cluster == "" && r.inBackup() {
		r.backup.Cluster = r.host.status.Cluster
	}
	r.host.say("Looking for the servers of %s. That takes 10 s, in case one only restarts.", r.backup.Datacenter)
	return recovery.Watch(ctx, func() (recovery.Survey, error) { return r.surveyWithBackup(ctx) }, r.backup.Decide)
}

func (r *recoverer) needsPackage() error {
	if r.host.cfg == nil {
		return errors.New("to recover from a backup or as a new cluster, this command must write " + ConfigDir + ", which this " +
			"agent does not read: start an empty server instead, and run `berth snapshot restore FILE` there")
	}
	return nil
}

// inBackup reports whether this host is a member of the backup's datacenter.
func (r *recoverer) inBackup() bool {
	b := r.backup
	sameRoster := r.host.credentials != nil && b.Has(r.host.credentials.Roster)
	sameCluster := b.Cluster != "" && b.Cluster == r.host.status.Cluster
	return sameCluster || sameRoster && r.host.cfg.Node.Datacenter == b.Datacenter
}

// isForeign reports whether this host belongs to a cluster that has nothing to do with the backup.
func (r *recoverer) isForeign() bool {
	if r.backup == nil || r.host.credentials == nil && (r.host.status.Cluster == "" || r.isUnused() || r.has(datadir.RecoveryBegun) && r.hasNothing()) {
		return false
	}
	var roster *hostcert.Roster
	if r.host.credentials != nil {
		roster = r.host.credentials.Roster
	}
	return r.backup.Unrelated(r.host.status.History, r.host.cfg.Node.Datacenter, roster)
}

func (r *recoverer) bothClusters() string {
	return fmt.Sprintf("it is of %s with the cluster ID %s, and this host is in %s with the ID %s",
		r.backup.Datacenter, cmp.Or(r.backup.Cluster, "unknown"), r.host.cfg.Node.Datacenter, cmp.Or(r.host.status.Cluster, "unknown"))
}

// surveyWithBackup adds what the backup's authority can find out to what this host's agent knows.
func (r *recoverer) surveyWithBackup(ctx context.Context) (recovery.Survey, error) {
	b, cfg := r.backup, r.host.cfg.Store
	all := recovery.Survey{Node: cfg.NodeName, Datacenter: b.Datacenter}
	// Without a roster, a backup from before 0.4.0 does not show whether it is of this host's cluster.
	if r.host.running && !r.host.hasLeft() && (r.inBackup() || b.Roster == nil && !r.host.status.HasLeader && !r.isUnused()) {
		own, err := r.survey(ctx)
		if err != nil {
			return all, err
		}
		all.Add(own.Servers)
	}
	if b.Roster != nil {
		visitor, err := b.Visitor(cfg.NodeName, r.host.credentials)
		if err != nil {
			return all, err
		}
		cfg.Datacenter, cfg.ACL.Primary = b.Datacenter, b.Primary
		port := strconv.Itoa(cfg.Net.LANPort)
		// An agent that now runs at a former host's address is no witness of the backup's cluster.
		others := slices.DeleteFunc(slices.Clone(b.Hosts), func(ip string) bool { return ip == r.host.status.Addr })
		seen, latest, err := store.Visit(ctx, cfg, visitor, plain.Each(others, func(ip string) string { return net.JoinHostPort(ip, port) }))
		if err != nil {
			return all, err
		}
		all.Add(seen.Servers)
		all.OtherKey = seen.OtherKey
		b.Learn(latest)
	}
	for _, srv := range all.Servers {
		b.Replaces = append(b.Replaces, srv.Cluster)
	}
	// A killed undo has taken back the configuration, but not all files. What the package's server leads with is no recovery.
	if r.host.file == "" && r.has(datadir.RecoveryBegun) && r.has(datadir.Recovering) && r.host.status.Peers == 0 {
		all.Servers = slices.DeleteFunc(all.Servers, func(s recovery.Server) bool { return s.Node == all.Node && s.Datacenter == all.Datacenter })
	}
	all.Primary = b.Primary
	return all, nil
}

// planServer changes nothing.
func (r *recoverer) planServer() (p *plan, err error) {
	if err := r.needsPackage(); err != nil {
		return nil, err
	}
	if r.host.service == nil && r.host.running {
		return nil, errNoUnit
	}
	p = &plan{data: &datamove.Change{Patterns: datamove.Membership, Prefix: recovery.KeptPrefix}}
	keep := func(name string) {
		p.data.Patterns = slices.DeleteFunc(slices.Clone(p.data.Patterns), func(s string) bool { return strings.HasPrefix(s, name) })
	}
	if r.backup == nil || r.inBackup() { // the other hosts know it by its node ID
		keep(datadir.NodeID.Name)
	}
	if r.backup != nil && r.inBackup() { // these have newer instances than the backup
		keep(datadir.Replica.Name)
		keep(datadir.Peers.Name)
	}
	if r.host.hasRaft() && !r.isUnused() {
		p.data.Next = &recovery.Baseline{Rows: recovery.Inventory{}}
		if b := r.backup; b != nil {
			p.data.Next = &recovery.Baseline{Since: clusterid.Parted(r.host.status.History, b.NewID(b.Cluster)).Index, Rows: b.Rows}
		}
	}
	p.file = r.host.withRole(r.host.file, true, 1).Without("retry_join").Without("retry_join_wan")
	if r.backup == nil {
		err = r.planEmpty(p)
	} else {
		err = r.planBackup(p)
	}
	if err != nil {
		return nil, err
	}
	if p.file, p.cfg, err = r.host.withAddress(p.file, netip.Addr{}); err == nil && !r.host.running {
		err = portcheck.Free(p.cfg)
	}
	return p, err
}

func (r *recoverer) planBackup(p *plan) error {
	b, key := r.backup, ""
	if err := r.host.contradiction("datacenter", b.Datacenter, "the backup is of"); err != nil {
		return err
	}
	switch {
	case b.Roster != nil:
		p.certify = func(context.Context) (*hostcert.Credentials, error) {
			return b.Certify(p.cfg.Node.Name, r.host.credentials, gossip.NewKey())
		}
	case r.host.ownKey() != "":
		key = r.host.ownKey()
	case b.Primary != b.Datacenter:
		return fmt.Errorf("the backup lacks the keys that %s shares with %s: run `berth init -join TOKEN -datacenter %[1]s` "+
			"with a token from there, and then `berth snapshot restore FILE`", b.Datacenter, b.Primary)
	case b.ACLMode == berth.ACLDeny && !hasOwnCertificates(r.host.cfg):
		r.host.say("The backup has no gossip key, and this host has none, so every host will have to join again. " +
			"To avoid that, first copy the setting encrypt from one of them.")
		p.certify = p.newAuthority
	default:
		return errors.New("the backup is of a cluster without host certificates, and this host lacks its gossip key: copy " +
			"the setting encrypt from another host. If that cluster has no key, start an empty server with its " +
			"configuration, and run `berth snapshot restore FILE`")
	}
	p.file = r.host.withMember(p.file, key, b.ACLMode, true)
	// A first server keeps its file as it is, so it is as before if a boot starts it with its own data.
	if node := r.host.cfg.Node; p.file != r.host.file || node.Datacenter != b.Datacenter || node.PrimaryDatacenter != b.Primary {
		p.file = p.file.With("datacenter", b.Datacenter).With("primary_datacenter", b.Primary)
	}
	return nil
}

// becomeServer applies the plan, or undoes it.
func (r *recoverer) becomeServer(ctx context.Context, p *plan, start *recovery.Backup) error {
	p.stage = func(dir string) (err error) {
		p.cluster, err = start.Stage(dir)
		return err
	}
	p.data.Patterns = append(slices.Clone(p.data.Patterns), datadir.Recovering.Name)
	p.data.Add(datadir.Recovering.Name, nil)
	// This mark precedes the new configuration, with which the former files may not start.
	if err := r.mark(datadir.RecoveryBegun); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	defer func() { _ = hostfs.Remove(datadir.RecoveryBegun.In(r.host.dataDir).Path) }() // else the next run does
	t := &transaction{host: r.host, plan: p}
	if err := t.run(ctx); err != nil {
		return t.rollBack(ctx, err)
	}
	r.noteKept()
	r.host.status.Peers = 0
	r.host.noteBackups(p)
	if r.host.service == nil {
		r.host.sayHowToStart(ctx, "Then run this command again: it names the hosts that are back.")
	}
	return nil
}
