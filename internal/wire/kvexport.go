package wire

import "berth"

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
