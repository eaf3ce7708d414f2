package install

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

// test/hosts runs the hook with udhcpc.

func TestUdhcpc_OnlyForAScriptThatReadsTheConfiguration(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.UdhcpcScript, "RESOLV_CONF=/etc/resolv.conf\n")
	applyPlan(t, b, Options{})
	b.Gone(hostdns.UdhcpcConf)

	b.Write(hostdns.UdhcpcScript, ". /etc/udhcpc/udhcpc.conf\n")
	b.Write(hostdns.UdhcpcConf, "IF_METRIC=1")
	applyPlan(t, b, Options{})
	testutil.Equal(t, b.Read(hostdns.UdhcpcHookFile), udhcpcHook)
	hosttest.Contains(t, b.Read(hostdns.UdhcpcConf), "IF_METRIC=1\n", ". "+hostdns.UdhcpcHookFile+"\n")

	b.Write(hostdns.UdhcpcConf, b.Read(hostdns.UdhcpcConf)+"NO_DNS=eth1\n")
	r, err := record.Load(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, len(record.Differences(b.Host, r)), 0)

	b.Write(hostdns.UdhcpcOwn, branchLease)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.UdhcpcConf), "IF_METRIC=1\nNO_DNS=eth1\n")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), branchLease)
	b.Gone(hostdns.UdhcpcHookFile)
}
