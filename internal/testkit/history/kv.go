package history

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"

	"berth/internal/client"
)

// draw picks the next operation of a client that last saw the key as seen.
func (r *Recorder) draw(rnd *rand.Rand, key string, seen kvSeen) kvInput {
	if rnd.IntN(100) < r.CatalogShare {
		return r.drawCatalog(rnd, key)
	}
	in := kvInput{key: key, to: r.value(), txn: rnd.IntN(3) > 0}
	session := r.sessions[rnd.IntN(len(r.sessions))]
	switch p := rnd.IntN(100); {
	case p < 25:
		return kvInput{op: "get", key: key}
	case p < 50:
		in.op = "set"
	case p < 54:
		in.op, in.to = "delete", ""
	case p < 62:
		in.op, in.session = "lock", session
	case p < 70:
		in.op, in.session = "unlock", session
	default:
		in.op, in.from, in.index = "cas", seen.value, seen.index
	}
	return in
}

func (in kvInput) request() (method, path, body string) {
	path = "/v1/kv/" + in.key
	switch {
	case in.catalog:
		return in.catalogRequest()
	case in.txn:
		b, _ := json.Marshal([]map[string]any{{"KV": map[string]any{
			"Verb": in.op, "Key": in.key, "Value": []byte(in.to), "Index": in.index, "Session": in.session,
		}}})
		return http.MethodPut, "/v1/txn", string(b)
	case in.op == "get":
		return http.MethodGet, path + "?consistent", ""
	case in.op == "delete":
		return http.MethodDelete, path, ""
	case in.op == "cas":
		path += fmt.Sprint("?cas=", in.index)
	case in.op == "lock":
		path += "?acquire=" + in.session
	case in.op == "unlock":
		path += "?release=" + in.session
	}
	return http.MethodPut, path, in.to
}

// kvAnswer reads a response.
func kvAnswer(in kvInput, b []byte, err error) (out kvOutput) {
	switch {
	case client.HasStatus(err, http.StatusNotFound) && in.op == "get":
		return kvOutput{}
	case client.HasStatus(err, http.StatusConflict) && in.txn:
		return kvOutput{} // rolled back
	case err != nil:
		return kvOutput{lost: true}
	case in.catalog && in.op == "get":
		return catalogAnswer(b)
	}
	type entry struct {
		Value       []byte
		Session     string
		ModifyIndex uint64
	}
	if in.txn {
		var txn struct{ Results []struct{ KV entry } }
		out = kvOutput{ok: true, lost: json.Unmarshal(b, &txn) != nil}
		if len(txn.Results) > 0 {
			out.index = txn.Results[0].KV.ModifyIndex
		}
		return out
	}
	if in.op != "get" {
		return kvOutput{ok: string(b) == "true"}
	}
	var entries []entry
	if err := json.Unmarshal(b, &entries); err != nil || len(entries) != 1 {
		return kvOutput{lost: true}
	}
	e := entries[0]
	return kvOutput{kvState: kvState{string(e.Value), e.Session}, index: e.ModifyIndex}
}
