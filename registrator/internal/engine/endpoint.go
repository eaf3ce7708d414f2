package engine

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	agentclient "berth/internal/client"
	"berth/internal/text/textfile"
)

// Options say where the engine is, and how it is reached.
type Options struct {
	Host   string // "": as the docker command would choose
	TLS    TLS
	Getenv func(string) string
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error) // nil: as usual
}

// TLS are the PEM files for a TLS endpoint. Empty ones follow DOCKER_CERT_PATH.
type TLS struct {
	CA, Cert, Key string
	SkipVerify    bool
}

// findEndpoint decides which engine to use: that of the configuration, DOCKER_HOST, DOCKER_CONTEXT, the current context of
// the docker command, or else the first socket that exists. It is called for each connection, since a socket may appear
// later.
func findEndpoint(cfg *Options) (endpoint, error) {
	ep := endpoint{apiVersion: cfg.Getenv("DOCKER_API_VERSION")}
	if cfg.Host != "" {
		return hostEndpoint(cfg, ep, cfg.Host, "configuration")
	}
	if h := cfg.Getenv("DOCKER_HOST"); h != "" {
		return hostEndpoint(cfg, ep, h, "DOCKER_HOST")
	}
	name, from := cfg.Getenv("DOCKER_CONTEXT"), "DOCKER_CONTEXT"
	if name == "" {
		name, from = currentContext(cfg), "current docker context"
	}
	if name != "" && name != "default" {
		return contextEndpoint(cfg, ep, name, from)
	}
	socks := sockets(cfg)
	for _, s := range socks {
		if fi, err := os.Stat(s); err == nil && fi.Mode()&os.ModeSocket != 0 {
			return hostEndpoint(cfg, ep, "unix://"+s, "socket found")
		}
	}
	return hostEndpoint(cfg, ep, "unix://"+socks[0], fromDefault)
}

// fromDefault is where the endpoint of a host without Docker comes from: nothing names one, and no socket exists.
const fromDefault = "default"

// ErrNoSocket means that the host has no engine at all.
var ErrNoSocket = errors.New("no engine's socket exists on this host")

// podmanSocket is that of rootful Podman, which only root may open.
const podmanSocket = "/run/podman/podman.sock"

func sockets(cfg *Options) []string {
	out := []string{"/var/run/docker.sock", "/tmp/docker.sock"}
	run := cfg.Getenv("XDG_RUNTIME_DIR")
	if run != "" {
		out = append(out, filepath.Join(run, "docker.sock"))
	}
	out = append(out, podmanSocket)
	if run != "" {
		out = append(out, filepath.Join(run, "podman", "podman.sock"))
	}
	return out
}

// hostEndpoint checks host, and adds TLS as the docker command does.
func hostEndpoint(cfg *Options, ep endpoint, host, from string) (endpoint, error) {
	if strings.HasPrefix(host, "/") {
		host = "unix://" + host
	}
	ep.host, ep.from = host, from
	scheme, _, found := strings.Cut(host, "://")
	if !found {
		return ep, fmt.Errorf("docker endpoint %q (from %s): want unix:///path or tcp://host:port", host, from)
	}
	switch scheme {
	case "unix", "npipe":
		return ep, nil
	case "tcp", "http", "https":
	case "ssh":
		return ep, fmt.Errorf("docker endpoint %q (from %s): ssh is not supported, forward the socket (ssh -L) and name that", host, from)
	default:
		return ep, fmt.Errorf("docker endpoint %q (from %s): scheme %q is not supported, use unix:// or tcp://", host, from, scheme)
	}
	certPath := cfg.Getenv("DOCKER_CERT_PATH")
	verify := cfg.Getenv("DOCKER_TLS_VERIFY") != ""
	if certPath == "" && verify {
		certPath = dockerConfigDir(cfg)
	}
	switch {
	case cfg.TLS != (TLS{}):
		ep.tls = &cfg.TLS
	case certPath != "":
		ep.tls = &TLS{CA: filepath.Join(certPath, "ca.pem"), Cert: filepath.Join(certPath, "cert.pem"),
			Key: filepath.Join(certPath, "key.pem"), SkipVerify: !verify}
	case scheme == "https":
		ep.tls = &TLS{}
	}
	return ep, nil
}

func dockerConfigDir(cfg *Options) string {
	if d := cfg.Getenv("DOCKER_CONFIG"); d != "" {
		return d
	}
	if h := cfg.Getenv("HOME"); h != "" {
		return filepath.Join(h, ".docker")
	}
	return ""
}

func currentContext(cfg *Options) string {
	b, err := os.ReadFile(filepath.Join(dockerConfigDir(cfg), "config.json"))
	if err != nil {
		return ""
	}
	var f struct {
		CurrentContext string `json:"currentContext"`
	}
	if textfile.DecodeJSON(b, &f) != nil {
		return ""
	}
	return f.CurrentContext
}

func contextID(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:])
}

// contextEndpoint reads a context of the docker command. The name of its directory is a hash of its name.
func contextEndpoint(cfg *Options, ep endpoint, name, from string) (endpoint, error) {
	id := contextID(name)
	dir := dockerConfigDir(cfg)
	m, err := readContext(dir, id)
	if err != nil {
		return ep, fmt.Errorf("docker context %q (from %s): %w", name, from, err)
	}
	d, ok := m.Endpoints["docker"]
	if !ok || d.Host == "" {
		return ep, fmt.Errorf("docker context %q (from %s) names no docker endpoint", name, from)
	}
	ep, err = hostEndpoint(cfg, ep, d.Host, "docker context "+name)
	if err != nil {
		return ep, err
	}
	tlsDir := filepath.Join(dir, "contexts", "tls", id, "docker")
	if _, serr := os.Stat(tlsDir); serr == nil && ep.tls == nil {
		ep.tls = &TLS{SkipVerify: d.SkipTLSVerify, CA: ifExists(tlsDir, "ca.pem"),
			Cert: ifExists(tlsDir, "cert.pem"), Key: ifExists(tlsDir, "key.pem")}
	}
	return ep, nil
}

func ifExists(dir, name string) string {
	p := filepath.Join(dir, name)
	if _, err := os.Stat(p); err != nil {
		return ""
	}
	return p
}

// endpoint is the address of an engine, and the option or variable from which it comes.
type endpoint struct {
	host       string
	from       string
	apiVersion string
	tls        *TLS // nil: no TLS
}

func (f *TLS) load() (*tls.Config, error) {
	conf, err := agentclient.TLS{CAFile: f.CA, Cert: f.Cert, Key: f.Key, Verify: !f.SkipVerify}.Config()
	if err != nil {
		return nil, fmt.Errorf("docker TLS: %w", err)
	}
	return conf, nil
}

// contextMeta is a part of meta.json in a context of the docker command.
type contextMeta struct {
	Name      string
	Endpoints map[string]struct {
		Host          string
		SkipTLSVerify bool
	}
}

func readContext(dir, id string) (contextMeta, error) {
	var m contextMeta
	b, err := os.ReadFile(filepath.Join(dir, "contexts", "meta", id, "meta.json"))
	if err != nil {
		return m, err
	}
	return m, textfile.DecodeJSON(b, &m)
}
