package hostdns

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"time"

	"berth/internal/datadir"
)

// Phases of an installation.
const (
	phaseApplying  = "applying"  // not finished: under way, or its process was killed
	phaseWaiting   = "waiting"   // for `berth host confirm`
	phaseInstalled = "installed" // done
)

// record is what uninstall needs to know. It is saved in /var/lib/berth/host-dns.json.
type record struct {
	Format    uint64    `json:"format_version"`
	Phase     string    `json:"phase"`
	Mode      string    `json:"mode"`
	Address   string    `json:"address"`
	Domain    string    `json:"domain"`
	TestName  string    `json:"test_name,omitempty"` // outside the catalog, and resolved at the installation; "": none did
	Installed time.Time `json:"installed"`
	ConfirmBy time.Time `json:"confirm_by,omitzero"`
	Changes   []change  `json:"changes"`

	// Choices is nil in the records of releases up to 0.3.0.
	Choices *choices `json:"choices,omitempty"`
	// HandedOver are the addresses that the agent took over from a stopped program.
	HandedOver []netip.AddrPort `json:"handed_over,omitempty"`
	// SearchUpdated is when the former search domain was replaced. Containers that ran at that time still have it.
	SearchUpdated time.Time `json:"search_updated,omitzero"`
	// DockerUpdated is when a later installation changed the server in daemon.json.
	DockerUpdated time.Time `json:"docker_updated,omitzero"`
}

// change is a file that install wrote, or a program that it ran.
type change struct {
	// Of a file: its state before and after, and the hash of the new content.
	Path     string         `json:"path,omitempty"`
	Before   entry          `json:"before,omitzero"`
	After    entry          `json:"after,omitzero"`
	SHA256   string         `json:"sha256,omitempty"`
	Pointers []changedValue `json:"pointers,omitempty"` // the changed values of a JSON file

	// Of a program: its command line and input, and the command that uninstall runs after it has restored all files.
	Do    []string `json:"do,omitempty"`
	Stdin string   `json:"stdin,omitempty"`
	Undo  []string `json:"undo,omitempty"`

	Lenient bool `json:"lenient,omitempty"` // a failure of Do is shown and ignored
}

// changedValue is a changed value in a JSON file.
type changedValue struct {
	Pointer string          `json:"pointer"`
	Before  json.RawMessage `json:"before,omitempty"` // empty: the file did not have the value
	After   json.RawMessage `json:"after"`
}

// changes reports whether the installation has written a file. r may be nil.
func (r *record) changes(path string) bool { return r.change(path).Path != "" }

// files returns the changes without the programs.
func (r *record) files() []change {
	return slices.DeleteFunc(slices.Clone(r.Changes), func(c change) bool { return c.Path == "" })
}

// installedDomain is berth's domain, as far as the record tells.
func (h *Host) installedDomain() string {
	if r, err := h.loadRecord(); err == nil {
		return r.Domain
	}
	return "consul"
}

func readRecord(path string) (*record, error) {
	r, ok, err := datadir.LoadJSON[*record](datadir.HostDNS.At(path), nil)
	if err == nil && !ok {
		return nil, errNotInstalled
	}
	return r, err
}

// save writes the record atomically.
func (h *Host) save(r *record) error {
	r.Format = datadir.HostDNS.Version
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	mode := datadir.HostDNS.Mode
	for _, c := range r.Changes { // the record has copies, which must not be readable by more users than the files
		if c.Before.Kind == plain {
			mode &= c.Before.Mode | 0o600
		}
	}
	e := entry{Kind: plain, Data: append(data, '\n'), Mode: mode}
	e.UID, e.GID = os.Geteuid(), os.Getegid()
	if err := h.putWithCopy(e, stateFile); err != nil {
		return fmt.Errorf("save record: %w", err)
	}
	return nil
}

// forget removes the record and the saved upstreams.
func (h *Host) forget() error {
	if err := os.RemoveAll(h.path(copyDir)); err != nil {
		return err
	}
	_ = os.Remove(h.path(standbyRules)) // only some installations have it, and nothing reads it now
	err := os.Remove(h.path(stateFile))
	if uerr := os.Remove(h.path(upstreamsFile)); err == nil && !errors.Is(uerr, fs.ErrNotExist) {
		err = uerr
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// UpstreamsFile is the file from which the agent reads its upstreams: the configured one, except while berth is the host's
// resolver. Then /etc/resolv.conf names only berth itself, and install has saved the upstreams in another file.
func UpstreamsFile(configured string) string { return upstreamsBelow("", configured) }

func upstreamsBelow(root, configured string) string {
	if configured != resolvConf {
		return configured
	}
	h := &Host{Root: root}
	if _, err := os.Stat(h.path(upstreamsFile)); err == nil {
		return h.path(upstreamsFile)
	}
	return configured
}

// StandbyUpstreams is UpstreamsFile for a process that outlives the data directory.
func StandbyUpstreams() string {
	if _, err := os.Lstat(upstreamsCopy); err == nil {
		return upstreamsFile
	}
	return UpstreamsFile(resolvConf)
}

// UpstreamsOrCopy returns the file to read for a result of UpstreamsFile: its copy, if only that names a server.
func UpstreamsOrCopy(upstreams string) string {
	if upstreams == upstreamsFile {
		return new(Host).upstreamsPath()
	}
	return upstreams
}

// SearchFile is the file with the search list that belongs to a result of UpstreamsFile.
func SearchFile(upstreams string) string {
	if upstreams == upstreamsFile {
		return resolvConf
	}
	return upstreams
}

// BypassesResolved reports whether an agent with this result of UpstreamsFile does not go through
// the stub of systemd-resolved, which would route the domains of links.
func BypassesResolved(upstreams string) bool {
	return upstreams == upstreamsFile || upstreams == resolvedReal
}
