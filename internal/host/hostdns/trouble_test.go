package hostdns

import (
	"fmt"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestTrouble(t *testing.T) {
	b := newBench(t)
	own, other := b.dns.addr.String(), "127.0.0.1:8600"
	testutil.NoError(t, b.Trouble([]string{other}))
	testutil.NoError(t, b.install(Options{}))
	testutil.NoError(t, b.Trouble([]string{other, own}))
	testutil.NoError(t, b.Trouble([]string{fmt.Sprint("[::]:", b.Port)}))
	contains(t, fmt.Sprint(b.Trouble([]string{other})), "queries go to "+own+", where berth does not listen")

	b.write(resolvConf, b.read(resolvConf)+"options ndots:2\n")
	testutil.NoError(t, b.Trouble([]string{own}))
	for _, text := range []string{corporate, "", "nameserver 10.9.9.9\nnameserver 127.0.0.1\n"} {
		b.write(resolvConf, text)
		contains(t, fmt.Sprint(b.Trouble([]string{own})), "no longer names berth (127.0.0.1) first")
	}
}

func TestTrouble_OnlyForContainers(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	testutil.NoError(t, b.Trouble([]string{b.dns.addr.String()}))
	contains(t, fmt.Sprint(b.Trouble(nil)), "where berth does not listen")
	b.Addrs = func() []Address { return nil }
	testutil.NoError(t, b.Trouble(nil))
}

func TestTrouble_AnAgentInAContainerCannotTell(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{}))
	b.write(resolvConf, corporate)
	b.write("/.dockerenv", "")
	const record = "/dev/a /var/lib/berth ext4 rw 0 0\n"
	b.write("/proc/self/mounts", record)
	contains(t, fmt.Sprint(b.Trouble(nil)), "no longer names berth")
	b.write("/proc/self/mounts", record+"/dev/a /etc/resolv.conf ext4 rw 0 0\n")
	testutil.NoError(t, b.Trouble(nil))
}
