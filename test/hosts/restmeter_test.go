//go:build hosts && linux

package hosts

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

const meterColumns = "processes\tCPU %\tPSS MB\tfsyncs/day\tdisk MB/day\tnetwork MB/day\tlog lines/day"

// meter measures all processes of berth or Consul on one host. Their data and backups are on a device of their own, so that
// its counters include the file system's journal, and nothing of Docker.
type meter struct {
	t      *testing.T
	name   string
	host   *lab.Host
	device string

	pids   []string
	syncs  []*os.File // the kernel's counters
	began  time.Time
	before usage
}

type usage struct{ cpuSeconds, diskBytes, networkBytes, logLines float64 }

func newMeter(l *lab.Lab, n int, name string) *meter {
	t, disk := l.T, fmt.Sprint("disk-", n)
	image, dir := filepath.Join(t.TempDir(), disk), filepath.Join(l.Shared, disk)
	lab.Must(t, "mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "2G")
	lab.Must(t, "mount", "-o", "loop,noatime,X-mount.mkdir", image, dir)
	t.Cleanup(func() { lab.Must(t, "umount", dir) })
	m := &meter{t: t, name: name, host: l.NewHost(n), device: filepath.Base(lab.Must(t, "findmnt", "-no", "SOURCE", dir))}
	m.host.Await("docker info")
	m.host.Sh("cd /shared/" + disk + "; for d in lib backups; do mkdir -p $d /var/$d/berth; mount --bind $d /var/$d/berth; done")
	return m
}

func (m *meter) begin() {
	m.pids, m.syncs = nil, nil
	for line := range strings.Lines(lab.Must(m.t, "docker", "top", m.host.Container, "-o", "pid,comm")) {
		if f := strings.Fields(line); f[1] == "berth" || f[1] == "consul" {
			m.pids = append(m.pids, f[0])
			m.countSyncs(f[0])
		}
	}
	if len(m.pids) == 0 {
		m.t.Fatalf("no agent runs on %s", m.host.Name)
	}
	m.began, m.before = time.Now(), m.usage()
}

// countSyncs uses tracepoints, which unlike strace do not slow the process down. New threads inherit the counters.
func (m *meter) countSyncs(pid string) {
	ids := lab.Must(m.t, "unshare", "-m", "sh", "-c", "mount -t tracefs none /mnt; cat /mnt/events/syscalls/sys_enter_f*sync/id")
	threads, err := os.ReadDir("/proc/" + pid + "/task")
	testutil.NoError(m.t, err)
	for id := range strings.FieldsSeq(ids) {
		for _, thread := range threads {
			event := &unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Config: uint64(m.number(id)), Bits: unix.PerfBitInherit}
			fd, err := unix.PerfEventOpen(event, int(m.number(thread.Name())), -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
			testutil.NoError(m.t, err)
			m.syncs = append(m.syncs, os.NewFile(uintptr(fd), "counter"))
		}
	}
}

// end returns a row for meterColumns.
func (m *meter) end() string {
	seconds, now := time.Since(m.began).Seconds(), m.usage()
	var syncs, pss float64
	for _, counter := range m.syncs {
		var n uint64
		testutil.NoError(m.t, binary.Read(counter, binary.NativeEndian, &n))
		testutil.NoError(m.t, counter.Close())
		syncs += float64(n)
	}
	for _, pid := range m.pids {
		pss += 1024 * m.sum("/proc/"+pid+"/smaps_rollup", "\nPss:", 0)
	}
	daily := 86400 / seconds
	return fmt.Sprintf("%s\t%d\t%.2f\t%.0f\t%.0f\t%.0f\t%.0f\t%.0f", m.name, len(m.pids),
		100*(now.cpuSeconds-m.before.cpuSeconds)/seconds, pss/1e6, syncs*daily, (now.diskBytes-m.before.diskBytes)*daily/1e6,
		(now.networkBytes-m.before.networkBytes)*daily/1e6, (now.logLines-m.before.logLines)*daily)
}

func (m *meter) usage() (u usage) {
	for _, pid := range m.pids {
		u.cpuSeconds += m.sum("/proc/"+pid+"/stat", ") ", 11, 12, 13, 14) / 100 // with its children
	}
	u.diskBytes = 512 * m.sum("/sys/block/"+m.device+"/stat", "", 6)
	u.networkBytes = m.sum("/proc/"+m.pids[0]+"/net/dev", " eth0:", 0, 8)
	u.logLines = m.number(m.host.Sh("journalctl -q -o cat -u 'berth*' -u consul | wc -l"))
	return u
}

// sum adds columns of a file, which are counted from the end of a marker.
func (m *meter) sum(file, marker string, columns ...int) (total float64) {
	text, err := os.ReadFile(file)
	testutil.NoError(m.t, err)
	_, rest, _ := strings.Cut(string(text), marker)
	for _, column := range columns {
		total += m.number(strings.Fields(rest)[column])
	}
	return total
}

func (m *meter) number(text string) float64 {
	n, err := strconv.ParseFloat(text, 64)
	testutil.NoError(m.t, err)
	return n
}
