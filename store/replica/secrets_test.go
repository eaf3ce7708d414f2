package replica_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/testkit/testutil"
	"berth/store/replica"
)

// tee keeps all that is read through it.
type tee struct {
	mu  sync.Mutex // guards all
	all bytes.Buffer
}

func (w *tee) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all.Write(b)
}

func (w *tee) len() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all.Len()
}

func (w *tee) has(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return bytes.Contains(w.all.Bytes(), []byte(text))
}

// Agents that are no servers get hashes of tokens only, in the stream and in the file.
func TestReplica_HasNoSecrets(t *testing.T) {
	s := newServer(t)
	index := uint64(0)
	token := func(n int) (secret string) {
		index++
		secret = fmt.Sprintf("aaaaaaaa-0000-4000-8000-%012d", n)
		tx := s.state.Begin()
		_, err := tx.ACL(index, 0, &berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{AccessorID: fmt.Sprintf("bbbbbbbb-0000-4000-8000-%012d", n), SecretID: secret}})
		testutil.NoError(t, err)
		tx.Commit(index)
		return secret
	}
	var seen tee
	addr, file := s.Listener.Addr().String(), filepath.Join(t.TempDir(), "replica")
	r := replica.Open(file, func([]berth.Change) {}, testutil.Logger(t))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	has := func(secret string) {
		t.Helper()
		testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
			if r.State().Read().TokenByHash(acl.Hash(secret)) == nil {
				return errors.New("the replica lacks a token")
			}
			return nil
		})
	}
	first := token(1)
	go func() {
		done <- r.Follow(ctx, replica.Servers{
			Pick: func(string) string { return addr }, Changed: func() <-chan struct{} { return nil }, Failed: func(string) {}, Leader: func(string) {},
			Get: func(ctx context.Context, addr, path string) (*http.Response, error) {
				req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
				testutil.NoError(t, err)
				resp, err := http.DefaultTransport.RoundTrip(req)
				if err == nil {
					resp.Body = struct {
						io.Reader
						io.Closer
					}{io.TeeReader(resp.Body, &seen), resp.Body}
				}
				return resp, err
			},
		})
	}()
	has(first)
	second := token(2)
	has(second)
	cancel()
	testutil.NoError(t, <-done)
	saved, err := os.ReadFile(file)
	testutil.NoError(t, err)
	for _, secret := range []string{first, second} {
		if seen.has(secret) || !seen.has(acl.Hash(secret)) {
			t.Error("the stream has a secret, or no hash of it")
		}
		if bytes.Contains(saved, []byte(secret)) || !bytes.Contains(saved, []byte(acl.Hash(secret))) {
			t.Error("the file has a secret, or no hash of it")
		}
	}
	testutil.Equal(t, r.State().Read().CatalogHash(), s.state.Read().CatalogHash())
}
