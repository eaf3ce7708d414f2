package dnsmasq

import "fmt"

// Limits of all files together. The first one that is passed ends the reading.
const (
	// maxBytes allows for block lists of millions of lines.
	maxBytes = 128 << 20
	// maxLine is far above the longest record.
	maxLine = 1 << 20
	// maxFiles counts each time that a file is named, or found in a directory.
	maxFiles = 10_000
	// maxDepth is how many files may be open inside one another.
	maxDepth = 64
	// maxReverseZones is for address ranges: one line makes up to 128 zones.
	maxReverseZones = 1 << 16
	// maxListed is for each of the lists that are searched for a query or for a name.
	maxListed = 4096
	// maxServers is for the default upstreams, for those of one domain, and for host names.
	maxServers = 256
)

// exceeded stops the reading, and returns the error for a limit.
func (p *parser) exceeded(limit int, what string) error {
	p.stopped = true
	return fmt.Errorf("over the limit of %d %s", limit, what)
}

// countFiles counts files and directories before they are looked at.
func (p *parser) countFiles(n int) error {
	if p.files += n; p.files > maxFiles {
		return p.exceeded(maxFiles, "included files")
	}
	return nil
}

// checkLists is called after each line.
func (p *parser) checkLists() error {
	for _, list := range []struct {
		length int
		what   string
	}{
		{len(p.data.synth), "synth-domain lines"},
		{len(p.data.rangeDomains), "domain lines with a range"},
		{len(p.data.interfaces), "interface-name and dynamic-host lines"},
		{len(p.Filter.bogus), "bogus-nxdomain lines"},
		{len(p.Filter.aliases), "alias lines"},
		{len(p.FilterTypes), "filtered record types"},
		{len(p.HostsFiles), "hosts files"},
		{len(p.resolvFiles), "resolv-file lines"},
		{len(p.Listen.addrs), "listen addresses"},
		{len(p.Listen.interfaces) + len(p.Listen.except), "interfaces"},
	} {
		if list.length > maxListed {
			return p.exceeded(maxListed, list.what)
		}
	}
	return nil
}
