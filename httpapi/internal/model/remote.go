package model

import (
	"net/http"
	"net/url"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/client"
)

// Forwarder sends a request to the agent where it has to run. It returns false if that is this one.
type Forwarder interface {
	Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool
}

// RemoteHealth asks another datacenter for the instances of a service as registered, with the request's token.
func RemoteHealth(c *web.Call, store Forwarder, dc, service string) (*client.Recorder, error) {
	r := c.Request.Clone(c.Ctx)
	r.Method, r.URL = http.MethodGet, &url.URL{Path: "/v1/health/service/" + service, RawQuery: "stale&dc=" + url.QueryEscape(dc)}
	r.Header.Set("X-Consul-Token", c.Secret)
	r.Header.Del("Accept-Encoding")
	r.Header.Del(web.HeaderTranslate)
	r.Header.Del(web.HeaderVia) // this request begins here
	var w client.Recorder
	if !store.Forward(&w, r, berth.Route{Datacenter: dc}) {
		return nil, berth.ErrNoPath
	}
	return &w, nil
}
