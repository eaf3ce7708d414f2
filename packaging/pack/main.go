// Command pack makes a tar.gz, a deb or an rpm of the files that scripts/packaging/dist.sh has
// staged, and prints the names of what it wrote. It is a module of its own, which keeps nfpm out of
// berth's go.mod, and it compiles only two of nfpm's packagers.
//
// No time, owner or mode comes from the file system, so equal contents give equal bytes.
package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// oldestSystemd is the first version with the system call group of berth.service.
const oldestSystemd = "239"

const description = `service discovery for Docker hosts
berth watches the Docker event stream, registers containers from their labels
into a catalog that a gossip and raft cluster replicates, checks their health,
and answers *.service.consul and every other name on port 53. It replaces
a Consul agent, registrator and dnsmasq.

Built from commit %s.`

// A package has each staged file below /usr, except these. An empty name leaves the file out.
//
// Neither owns /etc/berth/berth.yaml, which their scripts copy. rpm would remove or rename it with the package, and
// dpkg would stop an upgrade with a question whenever both the user and a release have changed it.
var (
	debPaths = map[string]string{
		"share/berth/manual.list":                   "",
		"install.sh":                                "",
		"lib/systemd/system/berth.service":          "/lib/systemd/system/berth.service",
		"lib/systemd/system/berth-shutdown.service": "/lib/systemd/system/berth-shutdown.service",
		"lib/systemd/system/berth-podman.service":   "/lib/systemd/system/berth-podman.service",
		"share/berth/service.sh":                    "",
		"share/doc/berth/CHANGELOG.md":              "/usr/share/doc/berth/changelog.gz",
		"share/man/man1/berth.1":                    "/usr/share/man/man1/berth.1.gz",
		"share/zsh/site-functions/_berth":           "/usr/share/zsh/vendor-completions/_berth",
	}
	rpmPaths = map[string]string{
		"share/berth/manual.list":              "",
		"install.sh":                           "",
		"share/doc/berth/LICENSE":              "/usr/share/licenses/berth/LICENSE",
		"share/doc/berth/THIRD-PARTY-LICENSES": "/usr/share/licenses/berth/THIRD-PARTY-LICENSES",
		"share/man/man1/berth.1":               "/usr/share/man/man1/berth.1.gz",
	}
	// The manual links to these, so they also stay in their place.
	linked = []string{"share/doc/berth/CHANGELOG.md", "share/doc/berth/LICENSE"}
)

type release struct {
	source, stage, out                  string
	os, arch, version, commit, homepage string
	time                                time.Time
	level                               int
}

func main() {
	var r release
	flag.StringVar(&r.source, "source", "", "the root of the repository")
	flag.StringVar(&r.stage, "stage", "", "the staged files")
	flag.StringVar(&r.out, "out", "", "the directory to write to")
	flag.StringVar(&r.os, "os", "linux", "the GOOS in the name of a tar.gz")
	flag.StringVar(&r.arch, "arch", "", "armv7, or a value of GOARCH")
	flag.StringVar(&r.version, "version", "", "the version")
	flag.StringVar(&r.commit, "commit", "", "the commit, if it is known")
	flag.StringVar(&r.homepage, "homepage", "", "the project's URL, if it has one")
	flag.IntVar(&r.level, "gzip", 2, "the compression level, 0 to 9")
	epoch := flag.Int64("time", 0, "the time of all files, in seconds since 1970")
	flag.Parse()
	r.time = time.Unix(*epoch, 0).UTC()
	for _, format := range flag.Args() {
		name, err := r.pack(format)
		if err != nil {
			fmt.Fprintf(os.Stderr, "pack %s for %s: %v\n", format, r.arch, err)
			os.Exit(1)
		}
		fmt.Println(name)
	}
}

// pack writes one file, which appears only when it is complete.
func (r release) pack(format string) (name string, err error) {
	write := map[string]func(io.Writer) (string, error){
		"tar.gz": r.tarball, "deb": r.deb, "rpm": r.rpm,
	}[format]
	if write == nil {
		return "", errors.New("unknown format")
	}
	var b bytes.Buffer
	if name, err = write(&b); err != nil {
		return "", err
	}
	part := filepath.Join(r.out, "."+name)
	if err := os.WriteFile(part, b.Bytes(), 0o644); err != nil {
		return "", errors.Join(err, os.Remove(part))
	}
	return name, os.Rename(part, filepath.Join(r.out, name))
}

func modeOf(name string) fs.FileMode {
	if strings.HasPrefix(name, "bin/") || path.Ext(name) == ".sh" {
		return 0o755
	}
	return 0o644
}

func (r release) tarball(w io.Writer) (string, error) {
	top := fmt.Sprintf("berth_%s_%s_%s", r.version, r.os, r.arch)
	zw, err := gzip.NewWriterLevel(w, r.level)
	if err != nil {
		return "", err
	}
	tw, stage := tar.NewWriter(zw), os.DirFS(r.stage)
	err = fs.WalkDir(stage, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		h := &tar.Header{Name: path.Join(top, name), ModTime: r.time, Uname: "root", Gname: "root"}
		if d.IsDir() {
			h.Name, h.Typeflag, h.Mode = h.Name+"/", tar.TypeDir, 0o755
			return tw.WriteHeader(h)
		}
		data, err := fs.ReadFile(stage, name)
		if err != nil {
			return err
		}
		h.Mode, h.Size = int64(modeOf(name)), int64(len(data))
		if err := tw.WriteHeader(h); err != nil {
			return err
		}
		_, err = tw.Write(data)
		return err
	})
	return top + ".tar.gz", errors.Join(err, tw.Close(), zw.Close())
}

func (r release) deb(w io.Writer) (string, error) {
	info, err := r.info(debPaths)
	if err != nil {
		return "", err
	}
	etc := r.content("", "/etc/berth", 0o755)
	etc.Type = files.TypeDir
	info.Contents = append(info.Contents, etc)
	dir := filepath.Join(r.source, "packaging/deb")
	info.Contents = append(info.Contents, r.content(dir+"/copyright", "/usr/share/doc/berth/copyright", 0o644))
	info.Section = "net"
	info.Depends = []string{"adduser", "init-system-helpers (>= 1.54~)"}
	info.Deb.Breaks = []string{"systemd (<< " + oldestSystemd + ")"}
	info.Suggests = []string{"docker.io | docker-ce"}
	info.Scripts = nfpm.Scripts{
		PreInstall: dir + "/preinst", PostInstall: dir + "/postinst", PreRemove: dir + "/prerm", PostRemove: dir + "/postrm",
	}
	info.Deb.Compression = fmt.Sprint("gzip:", r.level)
	return deb.Default.ConventionalFileName(info), deb.Default.Package(info, w)
}

func (r release) rpm(w io.Writer) (string, error) {
	info, err := r.info(rpmPaths)
	if err != nil {
		return "", err
	}
	owned := map[string]bool{} // rpm removes only the directories that a package lists
	for _, c := range info.Contents {
		switch to := c.Destination; {
		case strings.HasPrefix(to, "/usr/share/licenses/"):
			c.Type = files.TypeRPMLicense
		case strings.HasPrefix(to, "/usr/share/doc/"), strings.HasPrefix(to, "/usr/share/man/"):
			c.Type = files.TypeRPMDoc
		}
		for dir := path.Dir(c.Destination); strings.Contains(dir, "/berth"); dir = path.Dir(dir) {
			owned[dir] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(owned)) {
		c := r.content("", dir, 0o755)
		c.Type = files.TypeDir
		info.Contents = append(info.Contents, c)
	}
	dir := filepath.Join(r.source, "packaging/rpm")
	info.Version = strings.ReplaceAll(r.version, "-", "~") // a hyphen would start the release
	info.Depends = []string{"/usr/sbin/useradd", "systemd >= " + oldestSystemd}
	info.Scripts = nfpm.Scripts{PostInstall: dir + "/post.sh", PreRemove: dir + "/preun.sh", PostRemove: dir + "/postun.sh"}
	info.RPM.BuildHost = "localhost"
	info.RPM.Compression = fmt.Sprint("gzip:", r.level)
	return rpm.DefaultRPM.ConventionalFileName(info), rpm.DefaultRPM.Package(info, w)
}

// info describes what the deb and the rpm have in common.
func (r release) info(paths map[string]string) (*nfpm.Info, error) {
	info := nfpm.WithDefaults(&nfpm.Info{
		Name:          "berth",
		Arch:          cmp.Or(map[string]string{"armv7": "arm7", "arm": "arm7"}[r.arch], r.arch),
		Version:       r.version,
		VersionSchema: "none",
		Maintainer:    "The berth authors <berth@localhost>",
		Description:   fmt.Sprintf(description, cmp.Or(r.commit, "unknown")),
		Homepage:      r.homepage,
		License:       "Apache-2.0",
		MTime:         r.time,

		DisableGlobbing: true,
	})
	return info, fs.WalkDir(os.DirFS(r.stage), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		from := filepath.Join(r.stage, name)
		to, moved := paths[name]
		if moved && slices.Contains(linked, name) {
			info.Contents = append(info.Contents, r.content(from, "/usr/"+name, modeOf(name)))
		}
		switch {
		case !moved:
			to = "/usr/" + name
		case to == "":
			return nil
		case path.Ext(to) == ".gz":
			if from, err = r.compress(from); err != nil {
				return err
			}
		}
		info.Contents = append(info.Contents, r.content(from, to, modeOf(name)))
		return nil
	})
}

func (r release) content(from, to string, mode fs.FileMode) *files.Content {
	return &files.Content{Source: from, Destination: to, FileInfo: &files.ContentFileInfo{Mode: mode, MTime: r.time}}
}

// compress writes a compressed copy of a file beside the stage, and returns its path.
func (r release) compress(file string) (string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	var b bytes.Buffer
	zw, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // the level is valid
	_, err = zw.Write(data)
	if err := errors.Join(err, zw.Close()); err != nil {
		return "", err
	}
	compressed := filepath.Join(filepath.Dir(r.stage), filepath.Base(file)+".gz")
	return compressed, os.WriteFile(compressed, b.Bytes(), 0o644)
}
