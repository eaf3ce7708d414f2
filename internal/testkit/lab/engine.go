//go:build hosts

package lab

import (
	"flag"
	"os"
	"path/filepath"
	"strconv"

	"berth/internal/testkit/testutil"
)

var (
	otherEngine = flag.String("engine", "", "a directory with programs that replace the hosts' own, such as dockerd, containerd and docker")
	engineFlags = flag.String("engine-flags", "", "for the hosts' dockerd")
)

// engineScript is the part of a boot that puts the programs of /engine in place.
const engineScript = `
for f in /engine/*; do [ ! -f "$f" ] || mount --bind "$f" "$(command -v "${f##*/}")"; done
[ -e /etc/.booted ] || [ -z "$ENGINE_FLAGS" ] || echo "DOCKER_OPTS='$ENGINE_FLAGS'" >>/etc/default/docker`

// UseNewestEngine gives later hosts the Docker of Debian unstable, unless the flag -engine names another.
func (l *Lab) UseNewestEngine() {
	bin := Must(l.T, "sh", "-c", "scripts/test/engine.sh --fetch unstable 2>/dev/null")
	l.engineDirs = []string{bin + "/../usr/bin", bin + "/../usr/sbin"}
}

// engineOptions are those of `docker run` for engineScript.
func (l *Lab) engineOptions() []string {
	dirs := l.engineDirs
	if *otherEngine != "" {
		dirs = []string{*otherEngine}
	}
	options := []string{"-e", "ENGINE_FLAGS=" + *engineFlags}
	for _, dir := range dirs {
		for _, name := range []string{"docker", "dockerd", "docker-proxy", "containerd", "containerd-shim-runc-v2", "runc"} {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				options = append(options, "-v", filepath.Join(dir, name)+":/engine/"+name+":ro")
			}
		}
	}
	return options
}

// DockerMajor returns the major version of the host's engine.
func (h *Host) DockerMajor() int {
	major, err := strconv.Atoi(h.Sh("docker version -f '{{.Server.Version}}' | cut -d. -f1"))
	testutil.NoError(h.t, err)
	return major
}
