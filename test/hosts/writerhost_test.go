//go:build hosts

package hosts

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
)

// office is what a lease says, and the address of the name wiki there.
type office struct{ server, domain, wiki string }

// offices have servers that keep running and deny each other's names, so an outdated upstream gives wrong results.
type offices struct {
	company, branch office
}

func startOffices(l *lab.Lab, hosts int) offices {
	company, _ := startSite(l, hosts)
	return offices{
		company: office{company, "corp.example", "10.7.0.1"},
		branch:  office{l.Serve("branch", 56, "/shared/site", "-branch"), "branch.example", "10.8.0.1"},
	}
}

// writerHost is a host of TestWriters_BeforeEqualsAfter.
type writerHost struct {
	*lab.Host
	writer
	offices
	t         *testing.T
	office    office
	installed bool
	before    map[office]map[lookup]string
}

// record is a name with its address.
type record struct{ name, address string }

// tailnetRecords are a machine of the tailnet, one that another tailnet shares, and one of its ExtraRecords.
var tailnetRecords = []record{
	{"nas.tail1234.ts.net", "100.64.0.7"}, {"db.tail5678.ts.net.", "100.64.0.8"}, {"bl.example.net.", "100.64.0.9"},
}

// A container keeps the search list with which it started, so each comparison has new ones.
const (
	removeContainers = "docker ps -aq | xargs -r docker rm -f"
	renewContainers  = removeContainers + `
		docker run --name bridged -d -v /usr:/usr:ro -v /shared:/shared --stop-signal KILL glibc sleep infinity
		docker compose -p ci -f /shared/runner.yaml up -d app`
)

// recordWithoutBerth installs the writer and notes the results in both offices. It leaves the host in the company's.
func (h *writerHost) recordWithoutBerth() {
	h.t.Cleanup(func() {
		if h.t.Failed() {
			out, _ := h.Try(`tail -n 20 /etc/resolv*.conf /var/lib/berth/host-upstreams.conf || true
				journalctl --no-pager -o cat -n 20 -u tailscaled -u networking -u router -u NetworkManager`)
			h.t.Log(out)
		}
	})
	h.enter(h.company)
	h.Sh("echo 127.0.0.1 localhost >/etc/hosts; " + lab.InstallCompose + "\n" + installRouter + "\n" + h.install)
	h.before = map[office]map[lookup]string{}
	for _, o := range []office{h.branch, h.company} {
		h.moveTo(o)
		h.before[o] = h.lookUp("without berth")
	}
	h.Sh(removeContainers)
}

func (h *writerHost) enter(o office) {
	site := h.IP
	if o == h.branch {
		site = "-branch"
	}
	h.office, h.Env = o, []string{"SERVER=" + o.server, "DOMAIN=" + o.domain, "SITE=" + site}
}

func (h *writerHost) moveTo(o office) {
	h.enter(o)
	h.Sh(restartRouter + "\n" + h.lease)
	h.awaitAdvertisements(2)
}

// fullName is known only to the server that the host should use now.
func (h *writerHost) fullName() record {
	o := h.office
	if h.overrides {
		o = h.company
	}
	return record{"wiki." + o.domain + ".", o.wiki}
}

// await waits until the records resolve, all in one attempt, in the place to which the command enter leads.
func (h *writerHost) await(phase, enter string, records ...record) {
	h.t.Helper()
	script := "# " + phase
	for _, r := range records {
		script += fmt.Sprintf("\n"+`got=$(%s /shared/lookup-glibc %s); echo "$got"; echo "$got" | grep -qwF %s`, enter, r.name, r.address)
	}
	h.Await(script)
}

// lookUp waits until the last change has taken effect, and then looks up all names on the host and in new containers.
func (h *writerHost) lookUp(phase string) map[lookup]string {
	h.t.Helper()
	names := []string{"wiki.branch.example"}
	for _, n := range outsideNames(h.Host) {
		// berth answers for its host's address if the site does not, and the branch's server does not.
		if n.name != slowName && (n.name != h.IP || h.office == h.company) {
			names = append(names, n.name)
		}
	}
	settled := []record{h.fullName()}
	if !h.overrides {
		settled = append(settled, record{"wiki", h.office.wiki})
	}
	if h.tailnet {
		names, settled = append(names, "nas"), append(settled, tailnetRecords...)
		for _, r := range tailnetRecords {
			names = append(names, r.name)
		}
	}
	if h.installed && !h.keepsFile {
		settled = append(settled, record{"web", webAddress})
	}
	h.await(phase+", on the host", places["host"], settled...)
	h.Sh(renewContainers)
	if h.installed {
		settled = append(settled, record{"web.service.consul.", webAddress})
		for _, n := range catalogNames {
			names = append(names, n.name)
		}
	}
	h.await(phase+", in a container", places["bridge"], settled...)
	return lookUpIn(h.Host, []string{"host", "bridge", "compose"}, names)
}

func (h *writerHost) compare(phase string) {
	h.t.Helper()
	want := map[lookup][]string{}
	for key, result := range h.before[h.office] {
		want[key] = []string{result}
		if !h.installed || h.keepsFile && key.place == "host" {
			continue
		}
		if h.stub && key.place == "compose" { // they have left resolved's stub, which rejects single labels and long chains
			want[key] = append(want[key], h.before[h.office][lookup{"bridge", key.client, key.name}])
			if result == failure {
				want[key] = append(want[key], notFound)
			}
		}
		for _, n := range catalogNames {
			if !h.keepsFile || strings.Contains(n.name, ".") {
				want[lookup{key.place, key.client, n.name}] = []string{n.running}
			}
		}
	}
	compareLookups(h.t, phase, h.lookUp(phase), want)
}

// awaitAdvertisements returns once the host has received n more router advertisements.
func (h *writerHost) awaitAdvertisements(n int) {
	h.t.Helper()
	const count = "awk '/Icmp6InRouterAdvertisements/ {print $2}' /proc/net/dev_snmp6/lan0"
	h.Await(fmt.Sprintf("test $(%s) -ge $((%s + %d))", count, h.Sh(count), n))
}

// keepLookingUp has the host look up a service without a pause. The function that it returns ends that, and fails the
// test if one lookup has failed.
func (h *writerHost) keepLookingUp() (judge func()) {
	if !h.seamless {
		return func() {}
	}
	h.await("before the lookups", places["host"], record{"web", webAddress})
	h.Sh(`rm -f /run/enough; systemd-run -q -u lookups --nice 10 sh -c \
		'until [ -e /run/enough ]; do /shared/lookup-glibc web web.service.consul; done >/run/lookups'`)
	return func() {
		h.t.Helper()
		h.Await("touch /run/enough; ! systemctl is-active lookups")
		results := h.Sh("cut -f 2 /run/lookups | sort | uniq -c")
		h.t.Log("lookups:", results)
		if f := strings.Fields(results); len(f) != 2 || f[1] != webAddress {
			h.t.Error("not every lookup has returned " + webAddress)
		}
	}
}

// checkIdle fails the test if advertisements that change nothing make berth write to the disk.
func (h *writerHost) checkIdle() {
	h.t.Helper()
	const stamps = "stat -c '%n %i %y' /etc/resolv.conf /var/lib/berth-host-dns /var/lib/berth/host-*"
	h.awaitAdvertisements(2)
	before := h.Sh(stamps)
	h.awaitAdvertisements(3)
	if after := h.Sh(stamps); after != before {
		h.t.Errorf("files were written; before:\n%s\nafter:\n%s", before, after)
	}
}
