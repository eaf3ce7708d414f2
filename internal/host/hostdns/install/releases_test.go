package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

func TestUninstall_WhatAReleaseInstalled(t *testing.T) {
	for _, commit := range testrelease.All {
		b := hosttest.InstalledBy(t, commit)
		testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	}
}

func TestInstall_UpdatesTheSearchDomainOfARelease(t *testing.T) {
	for _, commit := range testrelease.All {
		b := hosttest.InstalledBy(t, commit)
		if !testrelease.Before(commit, testrelease.Fourth) {
			testutil.NoError(t, record.OutdatedSearch(b.Host))
			continue
		}
		before := b.Read(hostdns.ResolvConfPath)
		hosttest.Contains(t, fmt.Sprint(record.OutdatedSearch(b.Host)), "inherit the search domain service.consul")
		testutil.NoError(t, installYes(b, Options{DryRun: true}))
		hosttest.Contains(t, b.Said(), "+search short.consul corp.example")
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), before)

		testutil.NoError(t, installYes(b, Options{}))
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), strings.Replace(before, "service.consul", "short.consul", 1))
		testutil.NoError(t, record.OutdatedSearch(b.Host))
		testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	}
}

// The packages copy a release's record when they upgrade it. Without that, its moved data directory serves.
func TestUninstall_FromACopyOfAReleasesRecord(t *testing.T) {
	for _, commit := range testrelease.All {
		for _, dir := range []string{"/var/lib/berth-host-dns", "/var/lib/berth.lost"} {
			b := hosttest.InstalledBy(t, commit)
			testutil.NoError(t, os.Rename(b.Path(hosttest.DataDir), b.Path(dir)))
			testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
			testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
		}
	}
}

// The fixture is of a host with systemd and Docker, where 0.4.0 adds the standby's unit and its address.
func TestUninstall_TheStandbyOf040(t *testing.T) {
	fixture := filepath.Join("..", "testdata", testrelease.Fifth, "standby", "host-dns.json")
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)

	b := hosttest.New(t)
	hosttest.UnderSystemd(b)
	b.CopyFixture(fixture, hostdns.RecordFile)
	for _, c := range r.Changes {
		if c.Path != "" {
			b.Write(c.Path, string(c.After.Data))
		}
	}
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	sameFiles(t, files(b), map[string]string{hostdns.ResolvConfPath: hosttest.Corporate, hostdns.DaemonJSON: `{"debug": true}` + "\n"})
	hosttest.Contains(t, strings.Join(b.Programs.Ran, "\n"), "systemctl stop berth-standby.service", "ip address del 169.254.53.1/32 dev lo")
}

// The fixture is of a host with systemd, where 0.5.0 records typed steps and names the former servers in resolv.conf.
func TestRecord_OfAWatchedHostOf050(t *testing.T) {
	dir := filepath.Join(testrelease.Sixth, "watched")
	fixture := filepath.Join("..", "testdata", dir, "host-dns.json")
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)

	b := hosttest.InstalledBy(t, dir)
	conf := resolvconf.Parse([]byte(b.Read(hostdns.ResolvConfPath)))
	testutil.Equal(t, fmt.Sprint(formerServers(conf)), "[10.9.9.9]")
}

// 0.6.0 was killed during `berth host install -search last`, on a host with systemd, Docker and a superseded lease.
func TestResume_AnUnfinishedChangeOf060(t *testing.T) {
	dir := filepath.Join(testrelease.Seventh, "unfinished")
	fixture := filepath.Join("..", "testdata", dir, "host-dns.json")
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)

	b := hosttest.InstalledBy(t, dir)
	hosttest.UnderSystemd(b)
	for _, c := range r.Files() {
		b.Write(c.Path, string(c.After.Data))
	}
	b.Write(hostdns.DhcpcdOwn, branchLease)
	testutil.NoError(t, os.Chtimes(b.Path(hostdns.DhcpcdOwn), time.Time{}, time.Unix(100, 0)))
	r, err = Resume(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, r.Phase+" "+r.Choices.Search, "installed first")
	hosttest.Contains(t, watched(t, b), "[corp.example]")
}

func TestRecord_KeepsTheServersThatDockerdHasLoaded(t *testing.T) {
	const fixture = "../testdata/docker-replaced/host-dns.json"
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)
	testutil.Equal(t, r.DockerReplaced, []string{"172.17.0.1"})
}

func TestRecord_KeepsTheRunsOfDockerd(t *testing.T) {
	const fixture = "../testdata/dockerd-runs/host-dns.json"
	r, err := readFixture(t, fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)
}
