//go:build hosts

package hosts

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// The clients, places and site of TestResolver_BeforeEqualsAfter.

// lookupClients are the resolvers, each with whether it may believe the second server of a resolv.conf although the first
// works. musl asks both at once, and c-ares changes over after a slow response.
var lookupClients = map[string]bool{"glibc": false, "go": false, "musl": true, "c-ares": true}

// places are where the clients run, each with the command that leads there.
var places = map[string]string{
	"host":    "",
	"bridge":  "docker exec bridged",
	"compose": "docker exec ci-app-1",
	"nested":  "docker exec ci-runner-1 docker exec job",
}

// runnerProject has a Docker-in-Docker runner. It gets the capabilities that the lab's host has itself.
const runnerProject = `
services:
  app: {image: glibc, init: true, command: sleep infinity, volumes: ["/usr:/usr:ro", "/shared:/shared"]}
  runner:
    image: glibc
    init: true
    command: [sh, -c, 'mount -o remount,rw /sys/fs/cgroup;
      for d in /sys/fs/cgroup/*/; do mount -o remount,bind,rw $$d; done;
      exec dockerd $ENGINE_FLAGS --bip 172.17.0.1/16 --storage-driver vfs']
    cap_add: [SYS_ADMIN, NET_ADMIN, SYS_PTRACE]
    security_opt: [seccomp=unconfined, apparmor=unconfined, systempaths=unconfined]
    tmpfs: [/run, /tmp]
    volumes: ["/usr:/usr:ro", "/shared:/shared", "/etc/alternatives:/etc/alternatives:ro", /var]
`

// The job is in a network of the nested engine. On its default bridge it would have no DNS even without berth.
const (
	startPlaces = lab.InstallCompose + `
		idle='-d --init -v /usr:/usr:ro -v /shared:/shared glibc sleep infinity'
		docker run --name bridged $idle
		docker compose -p ci -f /shared/runner.yaml up -d
		nested='docker exec -i ci-runner-1 docker'
		timeout 120 sh -c "until $nested info >/dev/null 2>&1; do sleep 0.2; done" || { docker logs ci-runner-1; exit 1; }
		tar -C / -c lib lib64 etc/nsswitch.conf --ignore-failed-read | $nested import - glibc
		$nested network create jobs
		$nested run --name job --network jobs $idle`
	removePlaces = "docker rm -f bridged; docker compose -p ci -f /shared/runner.yaml down -v -t 0"
)

// buildLookups puts a program for each client, and the Compose file, into the shared directory.
func buildLookups(l *lab.Lab) {
	const source = "test/hosts/testdata/lookup.c"
	to := l.Shared + "/lookup-"
	cares := lab.Must(l.T, "scripts/test/c-ares.sh") + "/usr/"
	libraries := cares + "lib/" + lab.Must(l.T, "gcc", "-print-multiarch")
	lab.Must(l.T, "gcc", "-o", to+"glibc", source)
	lab.Must(l.T, "musl-gcc", "-static", "-o", to+"musl", source)
	lab.Must(l.T, "gcc", "-static", "-DCARES", "-idirafter", cares+"include", "-B", libraries, "-o", to+"c-ares", source,
		libraries+"/libcares.a")
	lab.Must(l.T, "go", "build", "-o", to+"go", "./test/hosts/testdata/lookup")
	testutil.NoError(l.T, os.WriteFile(l.Shared+"/runner.yaml", []byte(runnerProject), 0o644))
}

// startSite starts the two servers for the first hosts of the lab, and returns their addresses.
func startSite(l *lab.Lab, hosts int) (company, public string) {
	lab.Must(l.T, "go", "build", "-o", l.Shared+"/site", "./test/hosts/testdata/site")
	command := []string{"/shared/site"}
	for n := range hosts {
		command = append(command, l.HostAddress(n+1))
	}
	return l.Serve("site", 54, command...), l.Serve("public", 55, command[0])
}

// lookup is a cell of the comparison.
type lookup struct{ place, client, name string }

// lookUpEverywhere starts a process for each place, client and list, which looks up the names in their order. One without
// DNS is cut off, so some of its results are missing.
func lookUpEverywhere(h *lab.Host, lists ...[]string) map[lookup]string {
	return lookUpIn(h, slices.Collect(maps.Keys(places)), lists...)
}

// lookUpIn is lookUpEverywhere for some of the places.
func lookUpIn(h *lab.Host, where []string, lists ...[]string) map[lookup]string {
	var script strings.Builder
	for _, place := range where {
		script.WriteString(places[place] + " sh -c '")
		for client := range lookupClients {
			for _, names := range lists {
				fmt.Fprintf(&script, `timeout 45 /shared/lookup-%s %s | sed "s/^/%s\t%[1]s\t/" & `,
					client, strings.Join(names, " "), place)
			}
		}
		script.WriteString("wait' &\n")
	}
	results := map[lookup]string{}
	for line := range strings.Lines(h.Sh(script.String() + "wait")) {
		if f := strings.Split(line, "\t"); len(f) == 4 {
			results[lookup{f[0], f[1], f[2]}] = strings.TrimSpace(f[3])
		}
	}
	return results
}
