// Package record stores what an installation has changed and how to undo it, and the upstreams that it has saved.
package record

import (
	"encoding/json"
	"errors"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/resolvconf"
)

// Phases of an installation.
const (
	PhaseApplying  = "applying"  // not finished: under way, or its process was killed
	PhaseWaiting   = "waiting"   // for `berth host confirm`
	PhaseInstalled = "installed" // done
)

// Record is what uninstall needs to know. It is saved in /var/lib/berth/host-dns.json.
type Record struct {
	Format    uint64    `json:"format_version"`
	Phase     string    `json:"phase"`
	Mode      string    `json:"mode"`
	Address   string    `json:"address"`
	Domain    string    `json:"domain"`
	TestName  string    `json:"test_name,omitempty"` // outside the catalog, and resolved at the installation; "": none did
	Installed time.Time `json:"installed"`
	ConfirmBy time.Time `json:"confirm_by,omitzero"` // it stays, so that the waiting command recognizes its record
	Changes   []Change  `json:"changes"`

	// Choices is nil in the records of releases up to 0.3.0.
	Choices *Choices `json:"choices,omitempty"`
	// HandedOver are the addresses that the agent took over from a stopped program.
	HandedOver []netip.AddrPort `json:"handed_over,omitempty"`
	// SearchUpdated is when the former search domain was replaced. Containers that ran at that time still have it.
	SearchUpdated time.Time `json:"search_updated,omitzero"`
	// DockerUpdated is when a later installation changed the server in daemon.json.
	DockerUpdated time.Time `json:"docker_updated,omitzero"`
	// DockerReplaced are the servers that daemon.json had until DockerUpdated, or from an installation that was removed.
	// dockerd keeps them until it restarts.
	DockerReplaced []string `json:"docker_replaced,omitempty"`
	// DockerdAtInstall and DockerdAtUpdate are probe.DockerStarted at Installed and at DockerUpdated. They identify a run of
	// dockerd even if its clock was wrong, and are nil up to 0.5.0.
	DockerdAtInstall *time.Time `json:"dockerd_at_install,omitempty"`
	DockerdAtUpdate  *time.Time `json:"dockerd_at_update,omitempty"`

	// Release has planned the installation last. It is empty up to 0.5.0.
	Release string `json:"release,omitempty"`
	// Rollback is set while a change is unfinished, except by releases up to 0.5.0.
	Rollback *Rollback `json:"rollback,omitempty"`
}

// Rollback is the way back from an unfinished change.
type Rollback struct {
	Earlier   *Record        `json:"earlier,omitempty"` // nil: back to a host without berth
	Changes   []Change       `json:"changes,omitempty"` // which restore the earlier installation
	Upstreams hostfile.Entry `json:"upstreams,omitzero"`
}

// Finished returns the record as it is once its change is kept.
func (r Record) Finished() *Record {
	r.Phase, r.Rollback = PhaseInstalled, nil
	return &r
}

// Change is a file that install wrote, or a program that it ran.
type Change struct {
	// Of a file: its state before and after, and the hash of the new content.
	Path     string                  `json:"path,omitempty"`
	Before   hostfile.Entry          `json:"before,omitzero"`
	After    hostfile.Entry          `json:"after,omitzero"`
	SHA256   string                  `json:"sha256,omitempty"`
	Pointers []hostfile.ChangedValue `json:"pointers,omitempty"` // the changed values of a JSON file

	// Of a program.
	Step    Step     `json:"step,omitempty"`
	Args    []string `json:"args,omitempty"`
	Stdin   string   `json:"stdin,omitempty"`
	Lenient bool     `json:"lenient,omitempty"` // a failure is shown and ignored

	// Spared marks, in a plan, a recorded change that is not made again.
	Spared bool `json:"-"`

	// Releases up to 0.4.0 write and run these command lines instead of a step.
	LegacyDo   []string `json:"do,omitempty"`
	LegacyUndo []string `json:"undo,omitempty"`
}

// Wrote reports whether the installation has written a file. r may be nil.
func (r *Record) Wrote(path string) bool { return r.Change(path).Path != "" }

// Files returns the changes without the programs.
func (r *Record) Files() []Change {
	return slices.DeleteFunc(slices.Clone(r.Changes), func(c Change) bool { return c.Path == "" })
}

// InstalledDomain is berth's domain, as far as the record tells.
func InstalledDomain(h *hostdns.Host) string {
	if r, err := Load(h); err == nil {
		return r.Domain
	}
	return "consul"
}

// InstalledDockerServers is "dns" of daemon.json as install left it.
func InstalledDockerServers(h *hostdns.Host, r *Record) []string {
	servers, _, _ := probe.DockerServers(h) // install records no change if the file was right already
	for _, c := range r.Changes {
		for _, p := range c.Pointers {
			if p.Pointer == "/dns" {
				_ = json.Unmarshal(p.After, &servers)
			}
		}
	}
	return servers
}

// Choices are the options that the files of an installation do not show. A later one keeps them.
type Choices struct {
	Search   string     `json:"search"`
	Fallback bool       `json:"fallback,omitempty"`
	Alone    bool       `json:"no_fallback,omitempty"`
	NoDocker bool       `json:"no_docker,omitempty"`
	Bridge   netip.Addr `json:"docker_address,omitzero"`
}

func (r *Record) LeadsToBerth(s resolvconf.File) bool {
	return slices.ContainsFunc(s.Servers, r.IsBerth) || r.Mode == hostdns.Resolved && slices.Contains(s.Servers, hostdns.StubListener)
}

// IsBerth reports whether the installation has berth at ip.
func (r *Record) IsBerth(ip netip.Addr) bool {
	at, _ := netip.ParseAddrPort(r.Address)
	return ip == at.Addr() || ip == hostdns.OwnAddr && r.Wrote(hostdns.StandbyUnit)
}

// Change returns the change of a file, or a zero one. r may be nil.
func (r *Record) Change(path string) Change {
	if r != nil {
		if i := slices.IndexFunc(r.Changes, func(c Change) bool { return c.Path == path }); i >= 0 {
			return r.Changes[i]
		}
	}
	return Change{}
}

// OutdatedSearch returns an error if the installation has put the former search domain into the search list.
func OutdatedSearch(h *hostdns.Host) error {
	r, err := Load(h)
	if err != nil || r.Phase != PhaseInstalled || !r.HasFormerSearch() {
		return nil
	}
	return errors.New("containers inherit the search domain " + hostdns.FormerSearchDomain(r.Domain) + " from the host. " +
		"While a project's own db is stopped, the name db leads to the registered service db")
}

// HasFormerSearch reports whether the installation has written the former search domain.
func (r *Record) HasFormerSearch() bool {
	// The domain stands among others in a line, in a shell variable, or before \n in the text of a printf.
	former := regexp.MustCompile(`(^|[\s="])` + regexp.QuoteMeta(hostdns.FormerSearchDomain(r.Domain)) + `($|[\s"\\])`)
	return slices.ContainsFunc(r.Changes, func(c Change) bool {
		return c.Path != hostdns.DaemonJSON && former.Match(c.After.Data) // in which berth has never put a search domain
	})
}

// StandbyRuns reports whether the installation has a standby, and that is active: only then does its directory exist.
func StandbyRuns(h *hostdns.Host, r *Record) bool {
	return r.Wrote(hostdns.StandbyUnit) && h.Exists(filepath.Dir(hostdns.StandbySocket))
}
