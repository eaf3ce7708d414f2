// Package client sends requests to an agent's HTTP API. The commands use it, and also the agent for
// requests to itself.
//
// The typed calls are grouped by area, as in Client.ACL and Client.KV. They also work with older agents and with Consul.
// Open, Call, Get and Put take any path.
package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/text/textfile"
)

// Flags has the flags of every command that asks an agent.
type Flags struct {
	addr, token, tokenFile    string
	caFile, caPath, cert, key string
	tlsServerName             string

	Datacenter string // "" is the agent's own
	Stale      bool   // any server may answer

	// Sockets are tried before the default address, if neither an address nor a token is given.
	// There the local agent adds a token of its own.
	Sockets []string
}

// Define adds the flags to fs.
func (c *Flags) Define(fs *flag.FlagSet) {
	fs.StringVar(&c.addr, "http-addr", "", "agent address: host:port, http(s)://host:port or unix:///path; BERTH_HTTP_ADDR, then CONSUL_HTTP_ADDR, then 127.0.0.1:8500")
	fs.StringVar(&c.token, "token", "", "ACL token; BERTH_HTTP_TOKEN, then CONSUL_HTTP_TOKEN")
	fs.StringVar(&c.tokenFile, "token-file", "", "file with the ACL token; BERTH_HTTP_TOKEN_FILE, then CONSUL_HTTP_TOKEN_FILE")
	fs.StringVar(&c.caFile, "ca-file", "", "PEM file of trusted CAs; BERTH_CACERT, then CONSUL_CACERT")
	fs.StringVar(&c.caPath, "ca-path", "", "directory of trusted CAs; BERTH_CAPATH, then CONSUL_CAPATH")
	fs.StringVar(&c.cert, "client-cert", "", "PEM file with the client certificate; BERTH_CLIENT_CERT, then CONSUL_CLIENT_CERT")
	fs.StringVar(&c.key, "client-key", "", "PEM file with its key; BERTH_CLIENT_KEY, then CONSUL_CLIENT_KEY")
	fs.StringVar(&c.tlsServerName, "tls-server-name", "", "name to expect in the agent's certificate; BERTH_TLS_SERVER_NAME, then CONSUL_TLS_SERVER_NAME")
}

// Client asks one agent over HTTP.
type Client struct {
	http      *http.Client
	base      string            // scheme://host
	Token     string            // of every request
	TokenFile string            // that Token was read from; "": none
	Warn      func(text string) // gets the warnings of answers; may be nil
	Refused   func(err error)   // gets each 403, unless the token was the host's; may be nil
	Hidden    *atomic.Bool      // the last answer may lack entries, because the request had no token; may be nil
	auth      string            // user:password
	query     url.Values
	address   string // for error messages, without a password
	err       error  // from New
}

// defaultHTTPAddr is the default address of an agent.
const defaultHTTPAddr = "127.0.0.1:8500"

// Both returns the names of a variable for berth and for Consul.
func Both(name string) []string { return []string{"BERTH_" + name, "CONSUL_" + name} }

// New makes a client from flags, then from environment variables, which get reads, then from defaults. A
// wrong flag or variable is the error of every request.
func New(f *Flags, get func(names ...string) string) *Client {
	c := &Client{query: url.Values{}}
	c.err = c.configure(f, get)
	return c
}

// Err is what is wrong with the flags and variables that New got.
func (c *Client) Err() error { return c.err }

func (c *Client) configure(f *Flags, get func(names ...string) string) error {
	pick := func(flagged, name string) string { return cmp.Or(flagged, get(Both(name)...)) }
	addr := cmp.Or(strings.TrimSpace(pick(f.addr, "HTTP_ADDR")), defaultHTTPAddr)
	c.address, c.auth = shown(addr), get(Both("HTTP_AUTH")...)
	if f.Datacenter != "" {
		c.query.Set("dc", f.Datacenter)
	}
	if f.Stale {
		c.query.Set("stale", "")
	}
	var err error
	if c.Token, c.TokenFile, err = f.readToken(get); err != nil {
		return err
	}
	secure, err := boolVar(get, "HTTP_SSL", false)
	if err != nil {
		return err
	}
	scheme, host := "http", addr
	if s, rest, ok := strings.Cut(addr, "://"); ok {
		scheme, host = strings.ToLower(s), rest
	}
	if secure && scheme == "http" { // never send a token without TLS when TLS is required
		scheme = "https"
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 4, IdleConnTimeout: 30 * time.Second,
		TLSHandshakeTimeout: 10 * time.Second, ForceAttemptHTTP2: true,
		DialContext: (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
	}
	switch scheme {
	case "http":
		if c.Token == "" && strings.TrimSpace(pick(f.addr, "HTTP_ADDR")) == "" {
			transport.DialContext = preferSockets(f.Sockets, transport.DialContext)
		}
	case "https":
		verify, err := boolVar(get, "HTTP_SSL_VERIFY", true)
		if err != nil {
			return err
		}
		files := TLS{CAFile: pick(f.caFile, "CACERT"), CAPath: pick(f.caPath, "CAPATH"), Cert: pick(f.cert, "CLIENT_CERT"),
			Key: pick(f.key, "CLIENT_KEY"), ServerName: pick(f.tlsServerName, "TLS_SERVER_NAME"), Verify: verify}
		if transport.TLSClientConfig, err = files.Config(); err != nil {
			return err
		}
	case "unix":
		path := host
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", path)
		}
		scheme, host = "http", "localhost"
	default:
		return fmt.Errorf("http-addr %q: use host:port, http://, https:// or unix://", c.address)
	}
	c.base = scheme + "://" + strings.TrimRight(host, "/")
	c.http = &http.Client{Transport: transport}
	return nil
}

// shown removes the password from an address, for error messages.
func shown(addr string) string {
	at := strings.LastIndex(addr, "@")
	if at < 0 {
		return addr
	}
	start := 0
	if i := strings.Index(addr, "://"); i >= 0 && i < at {
		start = i + len("://")
	}
	user, _, _ := strings.Cut(addr[start:at], ":")
	return addr[:start] + user + addr[at:]
}

// readToken returns the token to send. Flags come before variables, and a file before a token beside it, as for Consul's commands.
func (c *Flags) readToken(get func(names ...string) string) (token, file string, err error) {
	token, file = c.token, c.tokenFile
	if token == "" && file == "" {
		token, file = get(Both("HTTP_TOKEN")...), get(Both("HTTP_TOKEN_FILE")...)
	}
	if file == "" {
		return token, "", nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return "", "", fmt.Errorf("read token: %w", err)
	}
	return textfile.Token(b), file, nil
}

func boolVar(get func(names ...string) string, name string, def bool) (bool, error) {
	s := get(Both(name)...)
	if s == "" {
		return def, nil
	}
	b, err := strconv.ParseBool(s)
	if err != nil {
		return false, fmt.Errorf("environment variable BERTH_%s or CONSUL_%s: %q is not true or false", name, name, s)
	}
	return b, nil
}

// shortTimeout limits requests that neither wait for a change nor stream.
const shortTimeout = 60 * time.Second

// Open sends a request with the query values of the flags and those of q. The caller closes the body of the
// answer. An answer with a status other than 2xx is also a StatusError.
func (c *Client) Open(ctx context.Context, method, path string, q url.Values, body io.Reader) (*http.Response, error) {
	if c.err != nil {
		return nil, c.err
	}
	values := url.Values{}
	maps.Copy(values, c.query)
	maps.Copy(values, q)
	target := c.base + path
	if len(values) > 0 {
		target += "?" + values.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, fmt.Errorf("http-addr %q: %w", c.address, inner(err))
	}
	if c.Token != "" {
		req.Header.Set("X-Consul-Token", c.Token)
	}
	if c.auth != "" {
		user, password, _ := strings.Cut(c.auth, ":")
		req.SetBasicAuth(user, password)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		err = inner(err)
		if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("no agent answers at %s: %w; %s, or name another by -http-addr or BERTH_HTTP_ADDR",
				c.address, err, startAdvice(os.DirFS("/")))
		}
		return nil, fmt.Errorf("agent at %s: %w", c.address, err)
	}
	if c.Warn != nil {
		for _, text := range resp.Header.Values("X-Berth-Warning") {
			c.Warn(text)
		}
		if resp.Header.Get("X-Consul-Results-Filtered-By-Acls") == "true" {
			c.Warn(WarningFiltered)
		}
	}
	if c.Hidden != nil {
		anonymous := c.Token == "" && resp.Header.Get(HeaderHostToken) == ""
		c.Hidden.Store(anonymous && resp.Header.Get("X-Consul-Default-Acl-Policy") == "deny")
	}
	if resp.StatusCode/100 != 2 {
		failure := newStatusError(resp)
		if c.Refused != nil && resp.StatusCode == http.StatusForbidden && resp.Header.Get(HeaderHostToken) == "" {
			c.Refused(failure)
		}
		return resp, failure
	}
	return resp, nil
}

// inner removes the URL from an error, because it may contain a password.
func inner(err error) error {
	var ue *url.Error
	if errors.As(err, &ue) {
		return ue.Err
	}
	return err
}

// Call sends body, as JSON unless it is a []byte, and reads JSON into out. Both may be nil.
func (c *Client) Call(ctx context.Context, method, path string, q url.Values, body, out any) error {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	var r io.Reader
	switch b := body.(type) {
	case nil:
	case []byte:
		r = bytes.NewReader(b)
	default:
		text, err := json.Marshal(b)
		if err != nil {
			return err
		}
		r = bytes.NewReader(text)
	}
	resp, err := c.Open(ctx, method, path, q, r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if out == nil {
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
	if err := json.NewDecoder(resp.Body).Decode(out); err != nil {
		return fmt.Errorf("agent at %s: cannot read the answer to %s: %w", c.address, path, err)
	}
	return nil
}

// Get reads JSON into out.
func (c *Client) Get(ctx context.Context, path string, q url.Values, out any) error {
	return c.Call(ctx, http.MethodGet, path, q, nil, out)
}

// Put sends body and reads JSON into out; see Call.
func (c *Client) Put(ctx context.Context, path string, q url.Values, body, out any) error {
	return c.Call(ctx, http.MethodPut, path, q, body, out)
}

// Segment escapes a text as one element of a path.
func Segment(s string) string { return url.PathEscape(s) }

// WarningFiltered is what Client.Warn gets when ACLs have filtered a response.
const WarningFiltered = "entries are missing that the token may not read"

// KeyPath returns the path for a key of the key/value store.
func KeyPath(key string) string {
	return "/v1/kv/" + segments(key)
}

// Query makes query values from pairs of name and value, without empty values.
func Query(pairs ...string) url.Values {
	q := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Add(pairs[i], pairs[i+1])
		}
	}
	return q
}

// Decode reads JSON into a T.
func Decode[T any](text []byte) (T, error) {
	var v T
	if err := json.Unmarshal(text, &v); err != nil {
		return v, fmt.Errorf("not what was expected: %w", err)
	}
	return v, nil
}
