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
	owner := strings.NewReplacer(
		`"uid": 0`, fmt.Sprint(`"uid": `, os.Getuid()),
		`"gid": 0`, fmt.Sprint(`"gid": `, os.Getgid()))
	b := newBench(t)
	for _, file := range []string{stateFile, resolvConf} {
		data, err := os.ReadFile(filepath.Join("testdata", commit, filepath.Base(file)))
		testutil.NoError(t, err)
		b.write(file, owner.Replace(string(data)))
	}
	return b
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
