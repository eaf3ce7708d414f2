package apitypes

import "berth"

// The flags by which Consul's client library and `berth lock` mark their keys.
const (
	MutexFlag     = 0x2ddccbc058a50c18
	SemaphoreFlag = 0xe0f69a2baa414de0
)

// ExportedKey is a key in the JSON of `berth kv export` and `berth kv import`.
type ExportedKey struct {
	Key   string `json:"key"`
	Flags uint64 `json:"flags"`
	Value []byte `json:"value"`
}

// ExportKeys never yields null, which older tools would not read back.
func ExportKeys(entries []berth.KVEntry) []ExportedKey {
	out := make([]ExportedKey, len(entries))
	for i, kv := range entries {
		if out[i] = (ExportedKey{kv.Key, kv.Flags, kv.Value}); kv.Value == nil {
			out[i].Value = []byte{}
		}
	}
	return out
}
