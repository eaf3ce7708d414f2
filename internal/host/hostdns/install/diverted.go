package install

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"slices"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// Network managers write their resolv.conf to /run instead of over berth's. That file counts as the host's own, unless
// another program has written resolv.conf since. A comment in berth's file says so, which no change of the clock can upset.
const supersedesComment = "# Supersedes: "

// divertedFile is one version of one of hostdns.DivertedFiles.
type divertedFile struct {
	hostfile.Entry
	path    string
	comment string // for a resolv.conf that supersedes it
}

// readDiverted returns the files that name a server besides berth. Between two leases, the last settings stay.
func readDiverted(h *hostdns.Host, isBerth func(netip.Addr) bool) (files []divertedFile) {
	for _, path := range hostdns.DivertedFiles {
		st, err := os.Stat(h.Path(path))
		e, _ := hostfile.Read(h.Path(path)) // an unreadable file names no server
		if err != nil || len(slices.DeleteFunc(resolvconf.Parse(e.Data).Servers, isBerth)) == 0 {
			continue
		}
		comment := supersedesComment + path
		if path != hostdns.ManagerOwn { // NetworkManager also writes its file if the administrator manages resolv.conf
			comment += fmt.Sprint(" of ", st.ModTime().UnixNano())
		}
		files = append(files, divertedFile{e, path, comment + "\n"})
	}
	return files
}

func (d divertedFile) differs(h *hostdns.Host, own hostfile.Entry) bool {
	return !bytes.Equal(resolvconf.Parse(d.Data).Text(), probe.ConfOf(h, own).Text())
}

// newDiverted returns a file that the installation r has yet to take as the host's own.
func newDiverted(h *hostdns.Host, r *record.Record, files []divertedFile) (_ hostfile.Entry, ok bool) {
	c := r.Change(hostdns.ResolvConfPath)
	// Releases up to 0.5.0 wrote another drop-in, and did not note whose file they had replaced.
	followsManager := r.Mode == hostdns.NetworkManager && string(r.Change(hostdns.ManagerDropIn).After.Data) == managerDropIn
	for _, d := range files {
		followed := c.Path != "" && (d.path != hostdns.ManagerOwn || followsManager)
		if followed && d.differs(h, c.Before) && !bytes.Contains(c.After.Data, []byte(d.comment)) {
			return d.Entry, true
		}
	}
	return hostfile.Entry{}, false
}

// superseded returns the comments for the diverted files on which the plan is not based.
func (p *plan) superseded() (comments string) {
	files := p.f.diverted
	if p.f.old == nil {
		files = readDiverted(p.h, func(ip netip.Addr) bool { return ip == p.o.Address.Addr() })
	}
	for _, d := range files {
		if d.differs(p.h, p.f.Entry) && (d.path != hostdns.ManagerOwn || p.o.Mode == hostdns.NetworkManager) {
			comments += d.comment
		}
	}
	return comments
}
