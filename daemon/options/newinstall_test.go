package options

import (
	"testing"

	"berth/dnsproxy"
	"berth/dnsproxy/forward"
	"berth/internal/config/newinstall"
	"berth/internal/testkit/testutil"
)

func newInstallation(t *testing.T) []string {
	return []string{"-config-file", write(t, newinstall.FileName, newinstall.Defaults)}
}

func TestNewInstallation_LeavesTheUpstreamsResponsesAlone(t *testing.T) {
	c := load(t, append(newInstallation(t), "-dev")...)
	testutil.Equal(t, c.DNS.Forward.StopRebind, forward.RebindOff)
	testutil.Equal(t, c.DNS.Zone.ReverseNames, dnsproxy.ReverseFallback)

	c = load(t, "-dev")
	testutil.Equal(t, c.DNS.Forward.StopRebind, forward.RebindLocal)
	testutil.Equal(t, c.DNS.Zone.ReverseNames, dnsproxy.ReverseFirst)
}

func TestNewInstallation_KeepsDnsmasqsRebindFilter(t *testing.T) {
	args := newInstallation(t)
	testutil.Equal(t, loadDnsmasq(t, "stop-dns-rebind\n", args...).DNS.Dnsmasq.Filter.StopRebind, true)
	args = append(args, "-config", "dns_config: {stop_rebind: off}")
	testutil.Equal(t, loadDnsmasq(t, "stop-dns-rebind\n", args...).DNS.Dnsmasq.Filter.StopRebind, false)
}

func TestLoad_ConsulsOwnSectionIsStillIgnored(t *testing.T) {
	load(t, "-dev", "-hcl", `consul { raft { election_timeout = "1s" } }`)
}

func TestLoad_OnlyAConfiguredStrategyOverridesTheOrder(t *testing.T) {
	testutil.Equal(t, load(t, "-dev").DNS.Forward.DefaultPolicy, true)
	c := load(t, "-dev", "-config", "dns_config: {recursor_strategy: fastest}")
	testutil.Equal(t, c.DNS.Forward.DefaultPolicy, false)
}

func TestNewInstallation_LeavesVariablesToTheirPrograms(t *testing.T) {
	testutil.Equal(t, load(t, append(newInstallation(t), "-dev")...).Registrator.StrictEnv, true)
	testutil.Equal(t, load(t, "-dev").Registrator.StrictEnv, false)
}

func TestNewInstallation_KeepsDailyBackups(t *testing.T) {
	testutil.Equal(t, load(t, "-dev").Backup.KeepDaily, 0)
	for own, want := range map[string]int{
		"backup: {interval: 2h}":                               14,
		"backup: {keep: 3}":                                    0,
		"backup: {keep_daily: 0}":                              0,
		"backup: {keep: 3, keep_daily: 7}":                     7,
		"{backup: {keep: 3}, consul: {keep_daily_backups: 5}}": 5,
	} {
		testutil.Equal(t, load(t, append(newInstallation(t), "-dev", "-config", own)...).Backup.KeepDaily, want)
	}
}
