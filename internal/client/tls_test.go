package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestTLS_FilesAsSaved(t *testing.T) {
	authority := testutil.NewAuthority(t)
	cert, key := authority.Issue(t, "localhost")
	want, err := TLS{CAFile: cert, Cert: cert, Key: key}.Config()
	testutil.NoError(t, err)
	var both string
	for _, name := range []string{cert, key} {
		text, err := os.ReadFile(name)
		testutil.NoError(t, err)
		both += strings.ReplaceAll(string(text), "\n", "\n  ") // as cut from a YAML file
	}
	testutil.AsSaved(t, both, func(t *testing.T, saved string) {
		file := filepath.Join(t.TempDir(), "both.pem")
		testutil.NoError(t, os.WriteFile(file, []byte(saved), 0o600))
		got, err := TLS{CAFile: file, Cert: file, Key: file}.Config()
		testutil.NoError(t, err)
		testutil.Equal(t, got.Certificates[0].Certificate, want.Certificates[0].Certificate)
		testutil.Equal(t, got.RootCAs.Equal(want.RootCAs), true)
	})
}
