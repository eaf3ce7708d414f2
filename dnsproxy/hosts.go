package dnsproxy

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
)

// Limits of the hosts files that one configuration names: berth's own, or dnsmasq's.
const (
	maxFile       = 64 << 20  // bytes of one
	maxHostsBytes = 128 << 20 // bytes of all
	maxHostsFiles = 10_000
)

// parseHosts reads lines of an address and its names, and counts entries that are not of that form.
func parseHosts(data []byte) (out []resolve.HostsEntry, bad int) {
	for len(data) > 0 {
		var line []byte
		line, data, _ = bytes.Cut(data, []byte("\n"))
		line, _, _ = bytes.Cut(line, []byte("#"))
		f := strings.Fields(string(line))
		if len(f) == 0 {
			continue
		}
		ip, err := netip.ParseAddr(f[0])
		if err != nil || len(f) < 2 {
			bad++
			continue
		}
		h := resolve.HostsEntry{IP: ip}
		for _, name := range f[1:] {
			if packed, ok := wire.PackName(name); ok && len(packed) > 1 {
				h.Names = append(h.Names, name)
			} else {
				bad++
			}
		}
		out = append(out, h)
	}
	return out, bad
}

// hostsFiles is the configured files; a directory stands for the files in it.
func hostsFiles(paths []string) []string {
	var out []string
	seen := map[string]bool{}
	for _, p := range paths {
		if seen[p] {
			continue
		}
		seen[p] = true
		list, err := os.ReadDir(p)
		if err != nil {
			out = append(out, p)
			continue
		}
		for _, e := range list {
			name := filepath.Join(p, e.Name())
			info, err := os.Stat(name) // follows links, as Kubernetes makes them
			if err == nil && info.Mode().IsRegular() && !dnsmasq.IsBackup(e.Name()) {
				out = append(out, name)
			}
		}
	}
	return out
}

// checkHostsFiles refuses too many, too large or unreadable files, pipes and devices, before any is read.
func checkHostsFiles(files []string) error {
	if len(files) > maxHostsFiles {
		return fmt.Errorf("%d files are over the limit of %d", len(files), maxHostsFiles)
	}
	var total int64
	for _, name := range files {
		info, err := os.Stat(name)
		if err == nil {
			err = dnsmasq.CheckFile(name, info, maxFile)
		}
		if err == nil {
			err = tryOpen(name)
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		if total += info.Size(); total > maxHostsBytes {
			return fmt.Errorf("%s: over the limit of %d MiB for all files", name, maxHostsBytes>>20)
		}
	}
	return nil
}

func tryOpen(name string) error {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe by now
	if err != nil {
		return err
	}
	return f.Close()
}

// readHosts reads all hosts files; a missing file is empty.
func (s *Server) readHosts(paths []string) ([]resolve.HostsEntry, error) {
	files := hostsFiles(paths)
	if err := checkHostsFiles(files); err != nil {
		return nil, err
	}
	var all []resolve.HostsEntry
	for _, name := range files {
		data, err := readFile(name, maxFile)
		if errors.Is(err, fs.ErrNotExist) {
			s.log.Debug("hosts file does not exist", "file", name)
			continue
		}
		if err != nil {
			return nil, err
		}
		list, bad := parseHosts(data)
		if bad > 0 {
			s.log.Warn("hosts file has invalid lines, which are ignored", "file", name, "entries", bad)
		}
		all = append(all, list...)
	}
	return all, nil
}

// loadStatic reads the hosts files, and builds the static data of berth's and dnsmasq's options.
func (s *Server) loadStatic(c *Config) (*resolve.Static, error) {
	hosts, err := s.readHosts(c.Static.HostsFiles)
	if err != nil {
		return nil, err
	}
	own := &c.Static
	records := resolve.StaticOptions{
		Hosts: own.Hosts, Addresses: own.Addresses, CNAMEs: own.CNAMEs, PTRs: own.PTRs, TXTs: own.TXTs, Expand: own.Expand, TTL: own.TTL,
	}
	for _, srv := range own.SRVs {
		records.SRVs = append(records.SRVs, resolve.SRV(srv))
	}
	static := resolve.NewStatic(&records, hosts)
	if c.Dnsmasq != nil {
		if hosts, err = s.readHosts(c.Dnsmasq.HostsFiles); err != nil {
			return nil, err
		}
		static.AddDnsmasq(c.Dnsmasq, hosts)
	}
	return static, nil
}
