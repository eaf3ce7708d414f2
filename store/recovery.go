package store

import (
	"context"
	"io"
	"io/fs"
	"log/slog"
	"os"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/store/internal/recoverer"
	"berth/store/internal/storedir"
	"berth/store/internal/userdata"
)

// Recovery is a running store's part in `berth recover`.
type Recovery struct{ store *Store }

// NewRecovery starts nothing.
func NewRecovery(s *Store) Recovery { return Recovery{s} }

// Survey asks every server that this agent has heard of. A host that is out of its cluster has no say.
func (r Recovery) Survey(ctx context.Context) (recovery.Survey, error) {
	if a := r.store.absence; a != "" {
		return recovery.Survey{}, berth.Invalid(a.finding().String())
	}
	if err := r.store.refuseUnwritable(); err != nil {
		return recovery.Survey{}, err
	}
	return r.store.recovery.Survey(ctx), nil
}

// Take takes a step that needs no other configuration. Run then ends with ErrRejoin.
func (r Recovery) Take(ctx context.Context, step recovery.Step) error {
	if a := r.store.absence; a != "" {
		return berth.Invalid(a.finding().String())
	}
	return r.store.recovery.Take(ctx, step)
}

// Hosts says which hosts of this agent's datacenter are back.
func (r Recovery) Hosts() []recovery.Host { return r.store.recovery.Hosts() }

// SaveOwn writes a snapshot archive with only this host's part of the catalog.
func (r Recovery) SaveOwn(w io.Writer) error { return r.store.recovery.SaveOwn(w) }

// Writes counts the data of users that this server has and another cluster lacks.
func (r Recovery) Writes(other recovery.Baseline) recovery.Writes {
	return r.store.cfg.userData().Lacking(r.store.state().Whole(), other)
}

// Salvage reads the data of users from raft files that no agent uses. It needs space for a copy in cfg.DataDir, and also
// uses NodeName, Datacenter and ACL.
func Salvage(cfg Config, raft fs.FS, other recovery.Baseline) (recovery.Salvage, error) {
	return cfg.userData().Salvage(raft, cfg.DataDir, other)
}

func (c *Config) userData() userdata.Server {
	return userdata.Server{Node: c.NodeName, Datacenter: c.Datacenter, InitialToken: c.ACL.InitialToken}
}

// SaveEmpty writes a snapshot archive without any data.
func SaveEmpty(w io.Writer, datacenter string) error { return recoverer.SaveEmpty(w, datacenter) }

// ReadBackup checks a snapshot archive, and describes it for a recovery.
func ReadBackup(archive []byte) (*recovery.Backup, error) { return recoverer.ReadBackup(archive) }

// Visit is Recovery.Survey without a running agent. It leaves no trace in the cluster. witnesses are further gossip
// addresses at which to look for servers. latest is nil unless a server has a later roster than the credentials.
// Of cfg it uses NodeName, Datacenter, ACL.Primary and the addresses.
func Visit(ctx context.Context, cfg Config, as *hostcert.Credentials, witnesses []string) (
	_ recovery.Survey, latest *hostcert.Roster, _ error) {
	dir, err := os.MkdirTemp("", "berth-visit-")
	if err != nil {
		return recovery.Survey{}, nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // only its owner can read it
	cfg = Config{
		Logger: slog.New(slog.DiscardHandler), DataDir: dir, NodeName: cfg.NodeName, Datacenter: cfg.Datacenter,
		ACL: ACLConfig{Primary: cfg.ACL.Primary}, Net: NetConfig{BindAddr: cfg.Net.BindAddr, AdvertiseAddr: cfg.Net.AdvertiseAddr},
	}
	if err := as.Save(dir); err != nil {
		return recovery.Survey{}, nil, err
	}
	if err := cfg.complete(); err != nil {
		return recovery.Survey{}, nil, err
	}
	p, err := openPorts(&cfg, storedir.Dir{}, berth.NewUUID(), nil)
	if err != nil {
		return recovery.Survey{}, nil, err
	}
	defer p.Close()
	visitor := recoverer.Config{Self: p.Self, Directory: p.Directory, RPC: p.RPC, Credentials: p.Credentials}
	survey, latest := recoverer.Visit(ctx, visitor, witnesses)
	return survey, latest, nil
}
