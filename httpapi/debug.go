package httpapi

import (
	"net/http/pprof"
	"os"
	"strings"

	"berth/internal/acl"
)

const pprofPrefix = "/debug/pprof/"

// serveProfile answers the paths below /debug/pprof/.
func serveProfile(c *call) {
	var err error
	if c.form, err = parseForm(c.r.URL.RawQuery); err != nil {
		c.fail(httpError(400, err.Error()))
		return
	}
	c.secret = c.token()
	c.endpoint.need = need{noName, acl.Operator, acl.Read}
	if err := c.authorizeEndpoint(); err != nil {
		c.fail(err)
		return
	}
	if err := c.judge(); err != nil {
		c.fail(err)
		return
	}
	c.w.writeDeadline(0) // the client chooses how long a profile takes
	switch strings.TrimPrefix(c.r.URL.Path, pprofPrefix) {
	case "cmdline":
		c.w.reply(200, typeText, []byte(os.Args[0])) // without the arguments: they may contain the cluster's key
	case "profile":
		pprof.Profile(c.w.ResponseWriter, c.r)
	case "symbol":
		pprof.Symbol(c.w.ResponseWriter, c.r)
	case "trace":
		pprof.Trace(c.w.ResponseWriter, c.r)
	default:
		pprof.Index(c.w.ResponseWriter, c.r)
	}
}
