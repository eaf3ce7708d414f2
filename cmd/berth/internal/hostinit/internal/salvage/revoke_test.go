package salvage

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
)

// tokenCluster is the token API of the side that stays.
type tokenCluster struct {
	created map[string]uint64 // by accessor
	fails   string            // the last segment of a path
	gone    string            // a token that somebody else deletes after the list
}

func (c *tokenCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch id := path.Base(r.URL.Path); {
	case id == c.fails:
		http.Error(w, "No cluster leader", http.StatusInternalServerError)
	case id == c.gone:
		delete(c.created, id)
		http.Error(w, "Cannot find token to delete", http.StatusNotFound)
	case r.Method == http.MethodDelete:
		delete(c.created, id)
	default:
		var all []apitypes.ACLToken
		for id, index := range c.created {
			all = append(all, apitypes.ACLToken{AccessorID: id, CreateIndex: index})
		}
		_ = json.NewEncoder(w).Encode(all) // into memory
	}
}

func (c *tokenCluster) valid() string { return strings.Join(slices.Sorted(maps.Keys(c.created)), " ") }

// movedAside has the pending export of a server that lacks the tokens which c had at the comparison. The sides parted at since.
func movedAside(t *testing.T, out *strings.Builder, c *tokenCluster, dir string, since uint64) (e Exporter, pending func() bool) {
	e, next := stopped(t, out), recovery.Baseline{Since: since, Rows: recovery.Inventory{}}
	e.Agent.CLI = client.InProcess(c)
	for id, index := range c.created {
		next.Rows[id] = recovery.Row{Hash: "1", Index: index, Kind: "tokens", Key: id, Name: "of " + id, Created: index}
	}
	root, err := hostfs.OpenRoot(e.DataDir)
	testutil.NoError(t, err)
	testutil.NoError(t, errors.Join(MarkPending(root, dir, next), root.Rename("raft", dir+"/raft"), root.Close()))
	return e, func() bool {
		_, err := os.Stat(filepath.Join(e.DataDir, dir, recovery.PendingFile))
		return err == nil
	}
}

func says(t *testing.T, out *strings.Builder, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if phrase, absent := strings.CutPrefix(phrase, "!"); strings.Contains(out.String(), phrase) == absent {
			t.Errorf("%q should be absent: %t, in:\n%s", phrase, absent, out)
		}
	}
	out.Reset()
}

func TestFinish_RevokesUntilItHasWorked(t *testing.T) {
	var out strings.Builder
	c := &tokenCluster{created: map[string]uint64{"a": 1, "b": 1}, fails: "tokens"}
	e, pending := movedAside(t, &out, c, "before-init-1", 2)

	testutil.NoError(t, e.Finish(t.Context()))
	says(t, &out, "server: 2 revoked tokens, 1 key.", "delete -accessor-id a", "delete -accessor-id b", "No cluster leader", recovery.AllKeysFile)
	testutil.Equal(t, []any{c.valid(), pending()}, []any{"a b", true})

	c.fails = "a"
	testutil.NoError(t, e.Finish(t.Context()))
	says(t, &out, "server: 1 revoked token, 1 key.", "delete -accessor-id a", "!delete -accessor-id b", `"of b" (b) stays revoked`)
	testutil.Equal(t, []any{c.valid(), pending()}, []any{"a", true})

	c.fails = ""
	testutil.NoError(t, e.Finish(t.Context()))
	says(t, &out, "server: 1 key.", "!Warning", `"of a" (a) stays revoked`, "!of b")
	testutil.Equal(t, []any{c.valid(), pending()}, []any{"", false})
}

func TestFinish_ATokenThatIsGoneCountsAsRevoked(t *testing.T) {
	var out strings.Builder
	c := &tokenCluster{created: map[string]uint64{"a": 1}, gone: "a"}
	e, pending := movedAside(t, &out, c, "before-init-1", 2)
	testutil.NoError(t, e.Finish(t.Context()))
	says(t, &out, `"of a" (a) stays revoked`, "!Warning")
	testutil.Equal(t, pending(), false)
}

func TestGiveWay_AJoinRevokesOnlyWhatItsSideHasRevoked(t *testing.T) {
	var out strings.Builder
	c := &tokenCluster{created: map[string]uint64{"revoked": 1, "recreated": 1, "new": 3}}
	e, _ := movedAside(t, &out, c, "before-init-1", 2)
	c.created["recreated"] = 7
	testutil.NoError(t, e.Finish(t.Context()))
	says(t, &out, "server: 1 key.", "!Warning")
	testutil.Equal(t, c.valid(), "new recreated")
}

func TestGiveWay_AServerThatLaggedRevokesNothing(t *testing.T) {
	var out strings.Builder
	c := &tokenCluster{created: map[string]uint64{"early": 1, "late": 999}}
	e, _ := movedAside(t, &out, c, "before-init-1", 1000)
	testutil.NoError(t, e.Finish(t.Context()))
	testutil.Equal(t, c.valid(), "early late")
}

func TestGiveWay_ARecoveryKeepsTheTokensOfItsBackup(t *testing.T) {
	var out strings.Builder
	c := &tokenCluster{created: map[string]uint64{"a": 1}}
	e, pending := movedAside(t, &out, c, recovery.KeptPrefix+"1", 2)
	testutil.NoError(t, e.Finish(t.Context()))
	says(t, &out, "server: 1 revoked token, 1 key.", "delete -accessor-id a")
	testutil.Equal(t, []any{c.valid(), pending()}, []any{"a", false})
}
