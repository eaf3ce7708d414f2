package hostdns

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/sockets"
)

const (
	// grantFile lists the addresses that a running install gives to the agent, which must answer
	// there before there is a record. A file needs no ACL token, and only root can write it.
	grantFile = "/var/lib/berth/host-dns.grant"
	// grantLife ends the grant of an install that was killed.
	grantLife = 10 * time.Minute
	// agentPort is open in every agent that leaves port 53 to others.
	agentPort = 8600
)

// Granted reports whether `berth host install` has given port 53 of an address to berth.
func (h *Host) Granted(ip netip.Addr) bool {
	at := netip.AddrPortFrom(ip, h.port()).String()
	if st, err := os.Stat(h.path(grantFile)); err == nil && time.Since(st.ModTime()) < grantLife {
		data, _ := os.ReadFile(h.path(grantFile))
		if slices.Contains(strings.Fields(string(data)), at) {
			return true
		}
	}
	r, err := h.loadRecord()
	if err != nil {
		// Only root may read some records. The host depends on berth all the same.
		_, err = os.Stat(h.path(stateFile))
		return err == nil && (ip.IsLoopback() || slices.Contains(h.addrs(), Address{"docker0", ip}))
	}
	servers := h.installedDockerServers(r)
	if len(servers) > 0 && servers[0] == OwnAddr.String() { // older containers, and those with a server of their own
		return r.Mode != Docker && r.Address == at || slices.Contains(r.HandedOver, netip.AddrPortFrom(ip, h.port()))
	}
	return r.Mode != Docker && r.Address == at || len(servers) > 0 && servers[0] == ip.String()
}

// installedDockerServers is "dns" of daemon.json as install left it.
func (h *Host) installedDockerServers(r *record) []string {
	servers, _, _ := h.dockerServers() // install records no change if the file was right already
	for _, c := range r.Changes {
		for _, p := range c.Pointers {
			if p.Pointer == "/dns" {
				_ = json.Unmarshal(p.After, &servers)
			}
		}
	}
	return servers
}

// grant lets the agent bind those of the plan's addresses that it has left to a program that is
// stopped now. After revoke it keeps them only if the installation is recorded.
func (p *plan) grant(ctx context.Context) (revoke func(), err error) {
	h := p.h
	free := func() (addrs []string) {
		list := sockets.Listening(h.Root, h.port())
		wanted := p.listeners()
		if p.o.Docker && p.o.Bridge == OwnAddr && p.f.docker0.IsValid() {
			wanted = append(wanted, netip.AddrPortFrom(p.f.docker0, h.port()))
		}
		for _, at := range wanted {
			taken := slices.ContainsFunc(list, func(s sockets.Socket) bool { return answers(s, at) })
			if at.Port() == h.port() && !taken {
				addrs = append(addrs, at.String())
			}
		}
		return addrs
	}
	addrs := free()
	if p.o.DryRun || len(addrs) == 0 || len(sockets.Listening(h.Root, agentPort)) == 0 {
		return func() {}, nil
	}
	path, before := h.path(grantFile), h.bound()
	_, dirErr := os.Stat(filepath.Dir(path))
	e := entry{Kind: plain, Data: []byte(strings.Join(addrs, "\n") + "\n"), Mode: modeFile, UID: h.uid()}
	if err := errors.Join(h.makeDir(grantFile), e.put(path)); err != nil {
		return nil, fmt.Errorf("give port 53 to the agent: %w", err)
	}
	wait, cancel := context.WithTimeout(ctx, h.settle())
	defer cancel()
	for len(free()) > 0 && wait.Err() == nil { // preflight reports an agent that does not bind
		_ = backoff.Sleep(wait, 100*time.Millisecond)
	}
	p.handedOver = slices.DeleteFunc(h.bound(), func(at netip.AddrPort) bool {
		return slices.Contains(before, at) || at.Addr() == OwnAddr
	})
	return func() {
		_ = os.Remove(path)
		if errors.Is(dirErr, fs.ErrNotExist) {
			_ = os.Remove(filepath.Dir(path)) // if it is empty
		}
		if !h.exists(stateFile) {
			h.awaitRelease(ctx, p.handedOver)
		}
	}, nil
}

// bound lists the addresses on which any program has the DNS port.
func (h *Host) bound() (addrs []netip.AddrPort) {
	for _, s := range sockets.Listening(h.Root, h.port()) {
		addrs = append(addrs, s.Addr)
	}
	slices.SortFunc(addrs, netip.AddrPort.Compare)
	return slices.Compact(addrs)
}

// awaitRelease waits until the former program can bind its addresses again, and asks for that.
// The agent keeps them if the operator has given them to it in another way since.
func (h *Host) awaitRelease(ctx context.Context, addrs []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, h.settle())
	defer cancel()
	var free []netip.AddrPort
	for len(free) < len(addrs) && backoff.Sleep(ctx, 100*time.Millisecond) == nil {
		bound := h.bound()
		free = slices.DeleteFunc(slices.Clone(addrs), func(at netip.AddrPort) bool {
			return slices.Contains(bound, at)
		})
	}
	if len(free) > 0 {
		fmt.Fprintf(h.Out, "Warning: berth gave port 53 back, and nothing answers at %v. Programs and "+
			"containers that ask there have no DNS until you start the former program (for example: "+
			"systemctl enable --now dnsmasq). For berth to answer instead, delete port-53-holders in "+
			"its data directory.\n", free)
	}
}

// whySilent is the agent's own account of why it does not answer on port 53, or "".
func (h *Host) whySilent(ctx context.Context) string {
	if h.Warnings == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, h.settle())
	defer cancel()
	return strings.Join(h.Warnings(ctx), "; ")
}
