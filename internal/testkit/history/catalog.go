package history

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
)

// A service with one instance behaves like a key whose value is the instance's tag. Client agents serve its reads
// from their replicas.

// drawCatalog picks an operation on the service that stands for a key. Most are reads, so that replicas are current
// for some and behind for others.
func (r *Recorder) drawCatalog(rnd *rand.Rand, key string) kvInput {
	in := kvInput{op: "get", key: strings.ReplaceAll(key, "/", "-"), catalog: true}
	switch p := rnd.IntN(100); {
	case p < r.CatalogWrites/4:
		in.op = "delete"
	case p < r.CatalogWrites:
		in.op, in.to = "set", r.value()
	default:
		in.query = r.ReadModes[rnd.IntN(len(r.ReadModes))]
	}
	return in
}

func (in kvInput) catalogRequest() (method, path, body string) {
	switch in.op {
	case "set":
		return http.MethodPut, "/v1/catalog/register",
			fmt.Sprintf(`{"Node":"locks","Address":"192.0.2.4","Service":{"Service":%q,"Tags":[%q]}}`, in.key, in.to)
	case "delete":
		return http.MethodPut, "/v1/catalog/deregister", fmt.Sprintf(`{"Node":"locks","ServiceID":%q}`, in.key)
	}
	return http.MethodGet, "/v1/health/service/" + in.key + in.query, ""
}

func catalogAnswer(body []byte) (out kvOutput) {
	var entries []struct {
		Service struct {
			Tags        []string
			ModifyIndex uint64
		}
	}
	out.lost = json.Unmarshal(body, &entries) != nil
	for _, e := range entries {
		out.value, out.index = strings.Join(e.Service.Tags, ","), e.Service.ModifyIndex
	}
	return out
}
