package datadir

import (
	"io/fs"
	"slices"
	"strings"
)

// policy says what File does with content that it cannot use.
type policy int

const (
	ownReader policy = iota // File does not load it: a log, a lock, or a library's file
	refuse                  // Load returns an error, which stops the agent or command
	replace                 // Load warns, and the next Save overwrites the file
	preserve                // for newer content: Load warns, and Save fails
)

// Spec is a row of the list of state files, from which DESIGN.md has its table of formats.
type Spec struct {
	Name    string // relative to the data directory
	Mode    fs.FileMode
	Version uint64 // of the format that this build writes

	purpose, since string // for the docs

	header          string // the start of a text file, with %d for the version
	versionKey      string // or the member of a JSON object that has the version
	versionOptional bool   // format 1 does not state its version
	checksummed     bool   // in a second file; see package sealed

	corrupt, newer policy // an unreadable file counts as corrupt
	recovery       string // the remedy if a corrupt file is refused, else what happens without the file

	membership bool   // it belongs to the cluster, so `berth init` moves it aside to join another one
	signature  string // its file that no other program writes, and that thus identifies berth's directory
}

var specs []*Spec

func register(s Spec) *Spec {
	specs = append(specs, &s)
	return &s
}

// The state files. A new one also needs a fixture in testdata, and `go test ./internal/datadir -update`.
var (
	// NodeID is part of the membership because hosts that were cloned from one image all have the same.
	NodeID = register(Spec{
		Name: "node-id", purpose: "the node's UUID", since: "0.1.0", membership: true, signature: "node-id.sum",
		Mode: 0o644, Version: 1, versionOptional: true, checksummed: true, corrupt: refuse, newer: refuse,
		recovery: "set node_id to the ID that `berth members -detailed` shows for this agent elsewhere, " +
			"or on a client remove the file to get a new one",
	})
	ClusterID = register(Spec{
		Name: "cluster-id", purpose: "the agent's cluster", since: "0.2.0",
		Mode: 0o644, Version: 1, header: "berth-cluster %d ", checksummed: true, corrupt: replace, newer: replace,
		recovery: "the servers send the ID again", membership: true, signature: "cluster-id.sum",
	})
	NodeAddress = register(Spec{
		Name: "node-address", purpose: "where the node is established", since: "0.2.0",
		Mode: 0o644, Version: 1, header: "%d ", checksummed: true, corrupt: replace, newer: replace,
		recovery: "the address is taken from serf's snapshot",
	})
	Cloned = register(Spec{
		Name: "cloned", purpose: "where the original of a refused clone ran", since: "0.2.0",
		Mode: 0o644, Version: 1, header: "%d ", corrupt: replace, newer: replace,
		recovery: "the agent looks for the original again",
	})
	Advertised = register(Spec{
		Name: "advertised", purpose: "the advertise address and its interface", since: "0.2.0",
		Mode: 0o644, Version: 1, header: "berth-advertised %d\n", corrupt: replace, newer: preserve,
		recovery: "the address is taken from node-address, serf or raft",
	})
	// Left counts by its existence: a corrupt file must not bring a host back into its cluster.
	Left = register(Spec{
		Name: "left", purpose: "keeps a host out after `berth leave`", since: "0.3.0",
		Mode: 0o644, Version: 1, header: "berth-left %d\n", corrupt: replace, newer: replace,
		recovery: "the host stays out until it is told to join", membership: true,
	})
	LANKeyring  = keyring("serf/local.keyring", "LAN gossip keys")
	WANKeyring  = keyring("serf/remote.keyring", "WAN gossip keys")
	AgentTokens = register(Spec{
		Name: "acl-tokens.json", purpose: "agent tokens set by API", since: "late 0.1.0", membership: true,
		Mode: 0o600, Version: 1, versionKey: "format_version", versionOptional: true, checksummed: true,
		corrupt: refuse, newer: refuse,
		recovery: "remove it, and set the tokens again with `berth acl set-agent-token`",
	})
	Credentials = register(Spec{
		Name: "credentials.json", purpose: "the host's key and certificate, and the roster", since: "0.3.0",
		Mode: 0o600, Version: 1, versionKey: "Version", checksummed: true, corrupt: refuse, newer: refuse,
		recovery: "remove it and start the agent; `berth health` then says whether it needs `berth init -join TOKEN`", membership: true,
	})
	CLIToken = register(Spec{
		Name: "cli.token", purpose: "root's CLI token", since: "0.2.0", membership: true,
		Mode: 0o600, Version: 1, versionOptional: true, corrupt: replace, newer: replace,
		recovery: "the servers issue a token",
	})
	Replica = register(Spec{
		Name: "replica.snapshot", purpose: "a client's replica", since: "0.1.0",
		Mode: 0o600, Version: 1, header: "berthrep%d\n", checksummed: true, corrupt: replace, newer: replace,
		recovery: "the servers send a new copy", membership: true, signature: "replica.snapshot",
	})
	WANRoutes = register(Spec{
		Name: "wan-routes.json", purpose: "a client's list of other datacenters' servers", since: "0.3.0",
		Mode: 0o600, Version: 1, versionKey: "Version", checksummed: true, corrupt: replace, newer: replace,
		recovery: "the servers send the list again", membership: true,
	})
	Peers = register(Spec{
		Name: "other-hosts.json", purpose: "which hosts have responded, and what they have said without a leader", since: "0.4.0",
		Mode: 0o600, Version: 1, versionKey: "Version", corrupt: replace, newer: replace,
		recovery: "the hosts are asked again", membership: true,
	})
	Docker = register(Spec{
		Name: "docker.json", purpose: "containers' services", since: "0.1.0",
		Mode: 0o600, Version: 1, versionKey: "Version", checksummed: true, corrupt: replace, newer: refuse,
		recovery: "it is rebuilt from the engine",
	})
	DockerRecent = register(Spec{
		Name: "docker-recent.json", purpose: "changes that docker.json lacks; not synced", since: "0.6.0",
		Mode: 0o600, Version: 1, versionKey: "Version", corrupt: replace, newer: replace,
		recovery: "it is rebuilt from the engine",
	})
	HostClaims = register(Spec{
		Name: "host-claims.json", purpose: "owners of contested host names", since: "0.2.0",
		Mode: 0o600, Version: 1, versionKey: "Version", checksummed: true, corrupt: replace, newer: refuse,
		recovery: "the catalog decides who owns a host name",
	})
	Notified = register(Spec{
		Name: "notified.json", purpose: "sent notifications", since: "0.2.0",
		Mode: 0o600, Version: 1, versionKey: "Version", checksummed: true, corrupt: replace, newer: refuse,
		recovery: "open problems may be sent again",
	})
	NotifiedJournal = register(Spec{
		Name: "notified.json.log", purpose: "sent notifications that notified.json lacks", since: "0.3.0",
		Mode: 0o600, Version: 1, header: "berth-notified %d\n", corrupt: replace, newer: refuse,
		recovery: "open problems may be sent again",
	})
	PortHolders = register(Spec{
		Name: "port-53-holders", purpose: "programs that have held port 53", since: "0.2.0",
		Mode: 0o644, Version: 1, header: "berth-port-53 %d\n", corrupt: replace, newer: preserve,
		recovery: "the port counts as held",
	})
	Dismissed = register(Spec{
		Name: "dismissed", purpose: "kinds of problems that are dismissed for good", since: "0.4.0",
		Mode: 0o600, Version: 1, header: "berth-dismissed %d\n", corrupt: replace, newer: preserve,
		recovery: "the problems are listed again",
	})
	LostServices = register(Spec{
		Name: "lost-services.json", purpose: "API registrations that were lost with the former data directory", since: "0.7.0",
		Mode: 0o600, Version: 1, versionKey: "Version", corrupt: replace, newer: preserve,
		recovery: "the services are no longer listed",
	})
	Standby = register(Spec{
		Name: "standby.json", purpose: "the standby's forwarding rules, always in /var/lib/berth", since: "0.4.0",
		Mode: 0o600, Version: 1, versionKey: "Version", corrupt: replace, newer: replace,
		recovery: "the standby uses the host's upstreams until an agent saves its rules again",
	})
	// HostDNS has its own writer, because root writes it into a directory of the agent's user.
	HostDNS = register(Spec{
		Name: "host-dns.json", purpose: "host DNS state, always in /var/lib/berth", since: "0.1.0",
		Mode: 0o644, Version: 1, versionKey: "format_version", corrupt: refuse, newer: refuse,
		recovery: "it holds the original files as base64 under `changes[].before.data`",
	})
)

// The files with their own readers. Their recovery describes what those do.
var (
	Raft = register(Spec{
		Name: "raft/", purpose: "a server's log and snapshots", since: "0.1.0", Version: 1,
		recovery:   "corrupt data is fetched from the other servers, or stops the agent; newer data stops it",
		membership: true, signature: "raft/record",
	})
	ServiceJournal = journal("services/journal", "API registrations")
	CheckJournal   = journal("checks/journal", "check statuses")
	Takeover       = register(Spec{
		Name: ServiceJournal.Name, purpose: "receipts of imports from a Consul agent", since: "0.2.0",
		Version: 1, versionKey: "Version", recovery: "as for the journal; 0.1.0 keeps and ignores them",
	})
	GrantedHosts = register(Spec{
		Name: ServiceJournal.Name, purpose: "which of its `hosts` a service has", since: "0.6.0",
		Version: 1, versionKey: "Version", recovery: "as for the journal; 0.5.0 keeps and ignores them",
	})
	SentTags = register(Spec{
		Name: ServiceJournal.Name, purpose: "which of the host's own tags the catalog has, for `enable_tag_override`", since: "0.4.0",
		Version: 1, versionKey: "Version", recovery: "as for the journal; 0.3.0 keeps and ignores them",
	})
	ReplicaJournal = register(Spec{
		Name: "replica.snapshot.journal", purpose: "changes to the replica", since: "0.2.0",
		Mode: 0o600, Version: 1, header: "berth-replica-journal %d ",
		recovery: "the servers send what cannot be read; 0.1.0 ignores the file",
	})
	LANMembers    = register(Spec{Name: "serf/local.snapshot", purpose: "serf's LAN members", since: "0.1.0"})
	WANMembers    = register(Spec{Name: "serf/remote.snapshot", purpose: "serf's WAN members", since: "0.1.0"})
	HostUpstreams = register(Spec{Name: "host-upstreams.conf", purpose: "the host's upstreams", since: "0.1.0"})
	NewCluster    = register(Spec{Name: "new-cluster", purpose: "permits a new cluster", since: "0.3.0"})
	Recovery      = register(Spec{Name: "recover.snap", purpose: "the backup that the next start recovers from", since: "0.4.0", membership: true})
	Recovering    = register(Spec{Name: "recovering", purpose: "empty; `berth recover` has not ended", since: "0.4.0"})
	RecoveryBegun = register(Spec{Name: "recovery-begun", purpose: "empty; `berth recover` is replacing the files", since: "0.5.0"})
	Backups       = register(Spec{
		Name: "backups/", purpose: "a server's backups, if `berth init` finds no other place", since: "0.4.0",
	})
	// Certified is empty. Without it, a converted host that loses its credentials would return to a former gossip key.
	Certified = register(Spec{
		Name: "certified", purpose: "empty; the host has had a certificate", since: "0.3.0", membership: true,
	})
	Lock       = register(Spec{Name: "lock", purpose: "the agent's lock and process ID", since: "0.1.0"})
	DockerLock = register(Spec{
		Name: "docker.lock", purpose: "the registrator's lock", since: "0.1.0", signature: "docker.lock",
	})
)

func keyring(name, purpose string) *Spec {
	return register(Spec{
		Name: name, purpose: purpose, since: "0.1.0", membership: true,
		Mode: 0o600, Version: 1, versionOptional: true, checksummed: true, corrupt: refuse, newer: refuse,
		recovery: "copy the file from another agent and remove .sum beside it, " +
			"or remove both to start again from the encrypt setting",
	})
}

func journal(name, purpose string) *Spec {
	return register(Spec{
		Name: name, purpose: purpose, since: "0.1.0", Version: 1, header: "berth-journal %d\n",
		recovery: "corrupt records are skipped; a newer journal stops the agent", signature: name,
	})
}

// Membership returns glob patterns for the entries of a data directory that tie it to its cluster.
func Membership() (patterns []string) {
	for _, s := range specs {
		pattern, _, isDir := strings.Cut(s.Name, "/")
		if s.checksummed && !isDir {
			pattern += "*"
		}
		if s.membership && !slices.Contains(patterns, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}
