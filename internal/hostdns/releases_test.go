package hostdns

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testrelease"
	"berth/internal/testutil"
)

// The files in testdata are what each release's Install wrote on a bench, as root.
func TestUninstall_WhatAReleaseInstalled(t *testing.T) {
	owner := strings.NewReplacer(
		`"uid": 0`, fmt.Sprint(`"uid": `, os.Getuid()),
		`"gid": 0`, fmt.Sprint(`"gid": `, os.Getgid()))
	for _, commit := range testrelease.All {
		b := newBench(t)
		for _, file := range []string{stateFile, resolvConf} {
			data, err := os.ReadFile(filepath.Join("testdata", commit, filepath.Base(file)))
			testutil.NoError(t, err)
			b.write(file, owner.Replace(string(data)))
		}
		testutil.NoError(t, b.Uninstall(t.Context(), false, false))
		testutil.Equal(t, b.read(resolvConf), corporate)
	}
}
