package httpapi

import (
	"net/http"
	"strconv"
	"time"

	"berth"
)

// Header values that answers share; do not change them. This package writes header names in net/http's
// canonical form, so that it can set them without http.Header.Set.
var (
	valueJSON     = []string{typeJSON}
	valueText     = []string{typeText}
	valueGzip     = []string{"gzip"}
	valueTrue     = []string{"true"}
	valueFalse    = []string{"false"}
	valueZero     = []string{"0"}
	valueBlocking = []string{"blocking-query"}
	valueEncoding = []string{"Accept-Encoding"}
	valueAllow    = []string{"allow"}
	valueDeny     = []string{"deny"}
	valueDefault  = []string{string(berth.ConsistencyDefault)}
)

// lengthKnown is the longest answer, in bytes, for which net/http sets Content-Length. Such answers have
// eight headers, which fit into a small map of Go.
const lengthKnown = 2048

type header struct {
	name  string
	value []string
}

// commonHeaders are the headers of every endpoint's answers.
func commonHeaders(c *Config) []header {
	vary := header{"Vary", valueEncoding}
	if len(c.AllowedOrigins) > 0 {
		vary.value = []string{"Accept-Encoding, Origin"}
	}
	if c.TranslateWANAddrs {
		return []header{vary, {"X-Consul-Translate-Addresses", valueTrue}}
	}
	return []header{vary}
}

// header is http.Header.Get of the request, for a name in canonical form.
func (c *call) header(name string) string {
	if values := c.r.Header[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// setMeta sets the headers of a read.
func (c *call) setMeta(m berth.QueryMeta) {
	h := c.w.Header()
	h["X-Consul-Index"] = numberValue(max(m.Index, 1))
	h["X-Consul-Query-Backend"] = valueBlocking
	setContact(h, m)
	if c.cached {
		cache := "MISS"
		if c.opts.Consistency == berth.ConsistencyStale {
			cache = "HIT"
			h.Set("Age", strconv.FormatInt(int64(m.LastContact/time.Second), 10))
		}
		h.Set("X-Cache", cache)
	}
}

// setContact sets the headers that tell how up to date the answer is.
func setContact(h http.Header, m berth.QueryMeta) {
	h["X-Consul-Knownleader"] = valueFalse
	if m.KnownLeader {
		h["X-Consul-Knownleader"] = valueTrue
	}
	h["X-Consul-Lastcontact"] = numberValue(uint64(max(m.LastContact, 0).Milliseconds()))
}

func (c *call) setEffective() {
	value := valueDefault
	if c.opts.Consistency != berth.ConsistencyDefault {
		value = []string{string(c.opts.Consistency)}
	}
	c.w.Header()["X-Consul-Effective-Consistency"] = value
}

func setContentType(h http.Header, contentType string) {
	switch contentType {
	case "":
	case typeJSON:
		h["Content-Type"] = valueJSON
	case typeText:
		h["Content-Type"] = valueText
	default:
		h["Content-Type"] = []string{contentType}
	}
}

func numberValue(n uint64) []string {
	if n == 0 {
		return valueZero
	}
	return []string{strconv.FormatUint(n, 10)}
}
