package httpapi

import (
	"net/http/pprof"
	"os"
	"strings"

	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

const pprofPrefix = "/debug/pprof/"

// serveProfile answers the paths below /debug/pprof/.
func serveProfile(c *request) {
	var err error
	if c.Form, err = web.ParseForm(c.Request.URL.RawQuery); err != nil {
		c.Fail(web.StatusError(400, err.Error()))
		return
	}
	c.Secret = c.Token()
	c.row.need = needs(web.NoName, acl.Operator, acl.Read)
	c.Endpoint.Need = c.row.need
	if err := c.authorizeEndpoint(); err != nil {
		c.Fail(err)
		return
	}
	if err := c.Authorize(); err != nil {
		c.Fail(err)
		return
	}
	c.Writer.WriteDeadline(0) // the client chooses how long a profile takes
	switch strings.TrimPrefix(c.Request.URL.Path, pprofPrefix) {
	case "cmdline":
		c.Writer.Reply(200, web.TypeText, []byte(os.Args[0])) // without the arguments: they may contain the cluster's key
	case "profile":
		pprof.Profile(c.Writer.ResponseWriter, c.Request)
	case "symbol":
		pprof.Symbol(c.Writer.ResponseWriter, c.Request)
	case "trace":
		pprof.Trace(c.Writer.ResponseWriter, c.Request)
	default:
		pprof.Index(c.Writer.ResponseWriter, c.Request)
	}
}
