package dnsmasq

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"berth/internal/host/filewatch"
	"berth/internal/text/textfile"
)

// packageLeftovers are the suffixes that distributions tell dnsmasq to skip.
var packageLeftovers = []string{
	".dpkg-dist", ".dpkg-old", ".dpkg-new", ".rpmnew", ".rpmsave", ".rpmorig", ".apk-new",
}

func (p *parser) readPath(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return p.readDir(path, packageLeftovers)
	}
	return p.readFile(path)
}

// readFile parses a file unless it was read before, under any name. That also ends include loops.
func (p *parser) readFile(name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	if p.seen[idOf(info)] || name == os.DevNull {
		return nil
	}
	if p.depth == maxDepth {
		return p.exceeded(maxDepth, "files that include one another")
	}
	if p.bytes += info.Size(); p.bytes > maxBytes {
		return fmt.Errorf("%s: %w", name, p.exceeded(maxBytes>>20, "MiB for all files"))
	}
	stamp := filewatch.Stamp(name)
	data, err := ReadFile(name, maxBytes)
	if err != nil {
		return err
	}
	p.seen[idOf(info)] = true
	p.addFile(name, stamp)
	p.depth++
	p.parse(name, string(textfile.Clean(data)))
	p.depth--
	return nil
}

func (p *parser) addFile(name, stamp string) {
	p.Files, p.Stamps = append(p.Files, name), append(p.Stamps, stamp)
}

// fileID is the same for all names of a file.
type fileID struct{ device, inode uint64 }

func idOf(info os.FileInfo) fileID {
	stat := info.Sys().(*syscall.Stat_t)
	return fileID{uint64(stat.Dev), stat.Ino} //nolint:unconvert // Dev has 32 bits on some systems
}

func (p *parser) readDir(dir string, suffixes []string) error {
	stamp := filewatch.Stamp(dir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if err := p.countFiles(len(entries)); err != nil {
		return err
	}
	files, err := configFiles(dir, entries, suffixes)
	if err != nil {
		return err
	}
	p.addFile(dir, stamp) // so that auto_reload_config sees a new file
	for _, name := range files {
		if err := p.readFile(name); err != nil || p.stopped {
			return err
		}
	}
	return nil
}

// configFiles returns the configuration files among the entries of a directory.
func configFiles(dir string, entries []os.DirEntry, suffixes []string) (files []string, err error) {
	for _, e := range entries {
		if IsBackup(e.Name()) || !passes(e.Name(), suffixes) {
			continue
		}
		name := filepath.Join(dir, e.Name())
		info, err := os.Stat(name) // follows links
		if err != nil {
			return nil, err
		}
		if info.Mode().IsRegular() {
			files = append(files, name)
		}
	}
	return files, nil
}

// IsBackup reports whether a file of a directory is hidden or was left by an editor.
func IsBackup(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") ||
		strings.HasPrefix(name, "#") && strings.HasSuffix(name, "#")
}

// passes applies the filters of conf-dir: ".bak" skips a suffix, "*.conf" requires one.
func passes(name string, filters []string) bool {
	required, found := false, false
	for _, filter := range filters {
		suffix, star := strings.CutPrefix(filter, "*")
		if suffix == "" {
			continue
		}
		has := len(name) > len(suffix) && strings.HasSuffix(name, suffix)
		if has && !star {
			return false
		}
		required, found = required || star, found || has
	}
	return found || !required
}

// warnOfUnreadDirectory is for Debian and Ubuntu, where the service and not dnsmasq.conf names
// /etc/dnsmasq.d.
func (p *parser) warnOfUnreadDirectory(paths []string) {
	for _, path := range paths {
		dir := filepath.Join(filepath.Dir(path), "dnsmasq.d")
		if filepath.Base(path) != "dnsmasq.conf" {
			continue
		}
		entries, _ := os.ReadDir(dir) // no directory, no warning
		files, _ := configFiles(dir, entries, packageLeftovers)
		files = slices.DeleteFunc(files, func(name string) bool { return filepath.Base(name) == "README" })
		anyRead := slices.ContainsFunc(files, func(name string) bool {
			info, err := os.Stat(name)
			return err == nil && p.seen[idOf(info)]
		})
		if len(files) > 0 && !anyRead {
			p.Warnings = append(p.Warnings, fmt.Sprintf(
				"%s is not read: if dnsmasq's service names it with -7, add -dnsmasq-conf %[1]s", dir))
		}
	}
}

func (p *parser) confFile(l line) error {
	if l.value() == "" {
		return nil
	}
	if err := p.countFiles(1); err != nil {
		return err
	}
	return p.readFile(l.value())
}

func (p *parser) confDir(l line) error {
	f := l.fields()
	if f[0] == "" {
		return nil
	}
	if err := p.countFiles(1); err != nil {
		return err
	}
	return p.readDir(f[0], f[1:])
}

// serversFile may be missing: other programs write it while dnsmasq runs.
func (p *parser) serversFile(l line) error {
	stamp := filewatch.Stamp(l.value())
	err := p.confFile(l)
	if errors.Is(err, fs.ErrNotExist) {
		p.addFile(l.value(), stamp)
		p.warn(p.at, "servers-file: %s does not exist; a reload reads it when it does", l.value())
		return nil
	}
	return err
}

func (p *parser) resolvFile(l line) error {
	if l.value() == "" {
		p.noResolv = true
		return nil
	}
	p.resolvFiles = append(p.resolvFiles, l.value())
	return nil
}

func (p *parser) hostsFile(l line) error {
	name := l.value()
	if name == "" || name == os.DevNull {
		return nil
	}
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		p.warn(p.at, "%s: %s does not exist; it is read when it appears", l.name, name)
	}
	p.HostsFiles = append(p.HostsFiles, name)
	return nil
}
