package hostdns

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// The files in testdata are what each release's Install wrote on a bench, as root.
func installedBy(t *testing.T, commit string) *bench {
	b := newBench(t)
	for _, file := range []string{stateFile, resolvConf} {
		b.copyFixture(filepath.Join("testdata", commit, filepath.Base(file)), file)
	}
	return b
}

// copyFixture replaces root, as the recorded owner of files, by the user who runs the test.
func (b *bench) copyFixture(fixture, name string) {
	owner := strings.NewReplacer(
		`"uid": 0`, fmt.Sprint(`"uid": `, os.Getuid()),
		`"gid": 0`, fmt.Sprint(`"gid": `, os.Getgid()))
	data, err := os.ReadFile(fixture)
	testutil.NoError(b.t, err)
	b.write(name, owner.Replace(string(data)))
}

func TestUninstall_WhatAReleaseInstalled(t *testing.T) {
	for _, commit := range testrelease.All {
		b := installedBy(t, commit)
		testutil.NoError(t, b.Uninstall(t.Context(), false, false))
		testutil.Equal(t, b.read(resolvConf), corporate)
	}
}

func TestInstall_UpdatesTheSearchDomainOfARelease(t *testing.T) {
	for _, commit := range testrelease.All {
		b := installedBy(t, commit)
		if !testrelease.Before(commit, testrelease.Fourth) {
			testutil.NoError(t, b.OutdatedSearch())
			continue
		}
		before := b.read(resolvConf)
		contains(t, fmt.Sprint(b.OutdatedSearch()), "inherit the search domain service.consul")
		testutil.NoError(t, b.install(Options{DryRun: true}))
		contains(t, b.said(), "+search short.consul corp.example")
		testutil.Equal(t, b.read(resolvConf), before)

		testutil.NoError(t, b.install(Options{}))
		testutil.Equal(t, b.read(resolvConf), strings.Replace(before, "service.consul", "short.consul", 1))
		testutil.NoError(t, b.OutdatedSearch())
		testutil.NoError(t, b.Uninstall(t.Context(), false, false))
		testutil.Equal(t, b.read(resolvConf), corporate)
	}
}

// The packages copy a release's record when they upgrade it. Without that, its moved data directory serves.
func TestUninstall_FromACopyOfAReleasesRecord(t *testing.T) {
	for _, commit := range testrelease.All {
		for _, dir := range []string{"/var/lib/berth-host-dns", "/var/lib/berth.lost"} {
			b := installedBy(t, commit)
			testutil.NoError(t, os.Rename(b.path(dataDir), b.path(dir)))
			testutil.NoError(t, b.Uninstall(t.Context(), false, false))
			testutil.Equal(t, b.read(resolvConf), corporate)
		}
	}
}

// The fixture is of a host with systemd and Docker, where 0.4.0 adds the standby's unit and its address.
func TestUninstall_TheStandbyOf040(t *testing.T) {
	fixture := filepath.Join("testdata", testrelease.Fifth, "standby", "host-dns.json")
	r, err := readRecord(fixture)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, r, fixture)

	b := newBench(t)
	underSystemd(b)
	b.copyFixture(fixture, stateFile)
	for _, c := range r.Changes {
		if c.Path != "" {
			b.write(c.Path, string(c.After.Data))
		}
	}
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	sameFiles(t, b.files(), map[string]string{resolvConf: corporate, daemonJSON: `{"debug": true}` + "\n"})
	contains(t, strings.Join(b.runner.ran, "\n"), "systemctl stop berth-standby.service", "ip address del 169.254.53.1/32 dev lo")
}
