package web

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/wanaddr"
)

// Header values that answers share; do not change them. This package writes header names in net/http's
// canonical form, so that it can set them without http.Header.Set.
var (
	valueJSON     = []string{TypeJSON}
	valueText     = []string{TypeText}
	valueGzip     = []string{"gzip"}
	valueTrue     = []string{"true"}
	valueFalse    = []string{"false"}
	valueZero     = []string{"0"}
	valueBlocking = []string{"blocking-query"}
	valueDefault  = []string{string(berth.ConsistencyDefault)}
)

// lengthKnown is the longest answer, in bytes, for which net/http sets Content-Length. Such answers have
// eight headers, which fit into a small map of Go.
const lengthKnown = 2048

// RequestHeader is http.Header.Get of the request, for a name in canonical form.
func (c *Call) RequestHeader(name string) string {
	if values := c.Request.Header[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// SetMeta sets the headers of a read.
func (c *Call) SetMeta(m berth.QueryMeta) {
	h := c.Writer.Header()
	h["X-Consul-Index"] = numberValue(max(m.Index, 1))
	h["X-Consul-Query-Backend"] = valueBlocking
	SetContact(h, m)
	if c.cached {
		cache := "MISS"
		if c.Opts.Consistency == berth.ConsistencyStale {
			cache = "HIT"
			h.Set("Age", strconv.FormatInt(int64(m.LastContact/time.Second), 10))
		}
		h.Set("X-Cache", cache)
	}
}

// SetContact sets the headers that tell how up to date the answer is.
func SetContact(h http.Header, m berth.QueryMeta) {
	h["X-Consul-Knownleader"] = valueFalse
	if m.KnownLeader {
		h["X-Consul-Knownleader"] = valueTrue
	}
	h["X-Consul-Lastcontact"] = numberValue(uint64(max(m.LastContact, 0).Milliseconds()))
}

func (c *Call) setEffective() {
	value := valueDefault
	if c.Opts.Consistency != berth.ConsistencyDefault {
		value = []string{string(c.Opts.Consistency)}
	}
	c.Writer.Header()["X-Consul-Effective-Consistency"] = value
}

func setContentType(h http.Header, contentType string) {
	switch contentType {
	case "":
	case TypeJSON:
		h["Content-Type"] = valueJSON
	case TypeText:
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

// QueryMeta returns the metadata of a read, for responses that have it in their JSON.
func (c *Call) QueryMeta(m berth.QueryMeta, level string) *apitypes.QueryMeta {
	return &apitypes.QueryMeta{Index: m.Index, LastContact: m.LastContact, KnownLeader: m.KnownLeader, ConsistencyLevel: level,
		ResultsFilteredByACLs: c.Writer.Header()[HeaderFiltered] != nil}
}

// HeaderVia is set by agents on requests that they forward. From clients it is removed.
const HeaderVia = "X-Berth-Via"

// headerWaited has the duration for which a forwarded blocking query has been under way.
const headerWaited = "X-Berth-Waited"

// headerTarget is on requests that other agents have passed on to this one because of node=.
const headerTarget = "X-Berth-Target"

// HeaderTranslate has the datacenter of the agent that was queried, if that agent has translate_wan_addrs.
const HeaderTranslate = "X-Berth-Translate"

// Addresses returns the view in which the client gets the rows of a datacenter.
func (c *Call) Addresses(datacenter string) wanaddr.View {
	from := c.RequestHeader(HeaderTranslate)
	if from == "" || strings.EqualFold(from, datacenter) || c.Form.Has("untranslated") {
		return wanaddr.Registered
	}
	return wanaddr.API
}
