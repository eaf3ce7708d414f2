package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"berth"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

// exportedKey is a key in the JSON of kv export and kv import.
type exportedKey struct {
	Key   string `json:"key"`
	Flags uint64 `json:"flags"`
	Value []byte `json:"value"`
}

func numberedKeys(prefix string, n int) (keys []exportedKey) {
	for i := range n {
		keys = append(keys, exportedKey{Key: fmt.Sprintf("%s%03d", prefix, i), Flags: uint64(i), Value: fmt.Append(nil, i)})
	}
	return keys
}

func keysJSON(t *testing.T, keys []exportedKey) string {
	text, err := json.Marshal(keys)
	testutil.NoError(t, err)
	return string(text)
}

func importedLines(prefix string, keys []exportedKey) string {
	var lines strings.Builder
	for _, kv := range keys {
		fmt.Fprintf(&lines, "Imported: %s%s\n", prefix, kv.Key)
	}
	return lines.String()
}

// wantKeys compares what the agent has below prefix with keys, of which the last with a name counts.
func (a *liveAgent) wantKeys(prefix string, keys []exportedKey) {
	a.t.Helper()
	var entries []berth.KVEntry
	testutil.NoError(a.t, a.client().Get(a.t.Context(), client.KeyPath(prefix), client.Query("recurse", "1"), &entries))
	want := map[string]exportedKey{}
	for _, kv := range keys {
		want[prefix+kv.Key] = kv
	}
	testutil.Equal(a.t, len(entries), len(want))
	for _, e := range entries {
		kv := want[e.Key]
		if e.Flags != kv.Flags || !bytes.Equal(e.Value, kv.Value) || len(kv.Value) == 0 && e.Value != nil {
			a.t.Errorf("%s has flags %d and %.20q, want %d and %.20q", e.Key, e.Flags, e.Value, kv.Flags, kv.Value)
		}
	}
}

// proxy counts the requests to the agent. If refuse returns a status, that is the response.
func (a *liveAgent) proxy(refuse func(*http.Request) int) (environ []string, requests *atomic.Int32) {
	requests = new(atomic.Int32)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.addr})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if status := refuse(r); status != 0 {
			http.Error(w, "refused", status)
			return
		}
		// net/http closes r.Body when the response begins. If the proxy has not read its end by then,
		// it drops the connection to the agent, and the rest of the response with it.
		body, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	a.t.Cleanup(server.Close)
	return []string{"BERTH_HTTP_ADDR=" + server.URL, "BERTH_HTTP_TOKEN=" + a.token}, requests
}

func TestKVImport(t *testing.T) {
	const management, limited = "a0000000-0000-4000-8000-000000000001", "a0000000-0000-4000-8000-000000000002"
	a := startLiveWith(t, management, "-dev",
		"-config", "acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+management+"}}")
	keys := append([]exportedKey{{Key: "first", Value: bytes.Repeat([]byte("x"), 4000)}}, numberedKeys("k", 300)...)
	keys = append(keys,
		exportedKey{Key: "k299", Value: []byte("the later one wins")},
		exportedKey{Key: "k000", Value: bytes.Repeat([]byte{0xff}, 512<<10)},
		exportedKey{Key: "empty", Value: []byte{}},
		exportedKey{Key: "a//b?c ü", Flags: 1<<64 - 1, Value: []byte("odd")})
	text := keysJSON(t, keys)

	refuseTxn := func(status int, above int64) func(*http.Request) int {
		return func(r *http.Request) int {
			if r.URL.Path == "/v1/txn" && r.ContentLength > above {
				return status
			}
			return 0
		}
	}
	for _, x := range []struct {
		prefix   string
		refuse   func(*http.Request) int
		requests int32 // at most
	}{
		{"usual", func(*http.Request) int { return 0 }, 5},
		{"small-limit", refuseTxn(http.StatusRequestEntityTooLarge, 3000), 20},
		{"no-txn", refuseTxn(http.StatusForbidden, 0), int32(len(keys)) + 1},
	} {
		environ, requests := a.proxy(x.refuse)
		r := berthCommand(t, environ, text, "kv", "import", "-prefix", x.prefix)
		if r.status != 0 || r.stderr != "" || r.stdout != importedLines(x.prefix+"/", keys) || requests.Load() > x.requests {
			t.Errorf("%s: status %d after %d requests: %s\n%.200s", x.prefix, r.status, requests.Load(), r.stderr, r.stdout)
		}
		a.wantKeys(x.prefix+"/", keys)
	}

	t.Run("denied key", func(t *testing.T) {
		a.want("acl", "policy", "create", "-name", "some", "-rules",
			`key_prefix "some/" { policy = "write" } key "some/130" { policy = "read" }`)
		a.want("acl", "token", "create", "-secret", limited, "-policy-name", "some")
		keys := numberedKeys("", 300)
		r := berthCommand(t, a.environ(), keysJSON(t, keys), "kv", "import", "-prefix", "some", "-token", limited)
		wantImportError(t, r, importedLines("some/", keys[:130]), "Error! Failed writing data for key some/130: ",
			"lacks permission 'key:write'", "The first 130 of 300 keys were imported. This key and those after it were not.")
		a.wantKeys("some/", keys[:130])
	})

	t.Run("unknown outcome", func(t *testing.T) {
		var seen atomic.Int32
		environ, _ := a.proxy(func(*http.Request) int {
			if seen.Add(1) == 2 {
				return http.StatusBadGateway
			}
			return 0
		})
		keys := numberedKeys("lost/", 300)
		r := berthCommand(t, environ, keysJSON(t, keys), "kv", "import")
		wantImportError(t, r, importedLines("", keys[:128]), "Error! Failed writing data for key lost/128: ",
			"The first 128 of 300 keys were imported. The next 128, up to lost/255, may have been; those after it were not.")
	})

	t.Run("progress on a terminal", func(t *testing.T) {
		screen, keyboard := terminal(t)
		keys := numberedKeys("shown/", 200)
		var out strings.Builder
		status := run([]string{"berth", "kv", "import"}, a.environ(), strings.NewReader(keysJSON(t, keys)), &out, screen)
		screen.Close()
		shown, _ := io.ReadAll(keyboard) // ends with an error, since the screen is closed
		testutil.Equal(t, status, 0)
		testutil.Equal(t, out.String(), importedLines("", keys))
		if !bytes.Contains(shown, []byte("Importing keys: 128 of 200")) || !bytes.HasSuffix(shown, []byte("\r\033[K")) {
			t.Errorf("the terminal got %q", shown)
		}
	})
}

func wantImportError(t *testing.T, r result, stdout string, texts ...string) {
	t.Helper()
	testutil.Equal(t, r.status, 1)
	testutil.Equal(t, r.stdout, stdout)
	for _, text := range texts {
		if !strings.Contains(r.stderr, text) {
			t.Errorf("%q is missing in %q", text, r.stderr)
		}
	}
}

func TestLive_ImportRefusesUnprintableKeysInABatchToo(t *testing.T) {
	a := startLive(t)
	r := a.run("kv", "import", `[{"key":"a"},{"key":"b\nc"},{"key":"d"}]`)
	if r.status != 1 || !strings.Contains(r.stderr, "cannot be printed") || !strings.Contains(r.stderr, "first 1 of 3") {
		t.Errorf("%+v", r)
	}
	testutil.Equal(t, a.want("kv", "get", "-keys"), "a\n")
}
