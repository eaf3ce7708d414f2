package testutil

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
)

// HoldsJSON checks that loaded has every value of a JSON file, under the same name. It may have further fields.
// encoding/json ignores a field that was renamed or removed, so decoding without an error does not prove that.
func HoldsJSON(t testing.TB, loaded any, file string) {
	t.Helper()
	stored, err := os.ReadFile(file)
	NoError(t, err)
	encoded, err := json.Marshal(loaded)
	NoError(t, err)
	got, want := jsonLeaves(t, encoded), jsonLeaves(t, stored)
	for _, path := range slices.Sorted(maps.Keys(want)) {
		if value, ok := got[path]; !ok || value != want[path] {
			t.Errorf("%s: %s is lost: got %v, want %v", file, path, value, want[path])
		}
	}
}

// jsonLeaves returns the scalar values of a document by their paths.
func jsonLeaves(t testing.TB, document []byte) map[string]any {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber() // a roster's serial does not fit a float64
	var root any
	NoError(t, decoder.Decode(&root))
	leaves := map[string]any{}
	var walk func(path string, node any)
	walk = func(path string, node any) {
		switch node := node.(type) {
		case map[string]any:
			for name, child := range node {
				walk(path+"."+name, child)
			}
		case []any:
			for i, child := range node {
				walk(fmt.Sprintf("%s[%d]", path, i), child)
			}
		default:
			leaves[path] = node
		}
	}
	walk("", root)
	return leaves
}
