package peersync

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/store/command"
	"berth/store/internal/membership"
	"berth/store/member"
	"berth/store/state"
)

// peers finds the hosts that take part, authenticates them by their certificates, and sends requests to them.
type peers struct{ cfg *Config }

// TakesPart reports whether the release of a member serves its instances.
func TakesPart(m berth.Member) bool {
	return membership.Understands(m.Tags["features"], membership.FeaturePeerSync)
}

// members are those of the LAN pool, by lower-case name.
func (p peers) members() map[string]berth.Member { return p.cfg.Directory.Indexed().ByName }

// named returns the member of that name if it takes part. The catalog's address serves for a host that gossip cannot meet,
// because one of the two has missed a new key.
func (p peers) named(name string) (berth.Member, bool) {
	m, listed := p.members()[strings.ToLower(name)]
	_, n := p.cfg.Replica.State().Read().Node(nil, name)
	switch port := p.cfg.Directory.RecordedPort(); {
	case p.isSelf(name):
		return m, false
	case !listed && n != nil && port != 0:
		return berth.Member{Name: n.Name, Addr: n.Address, Port: uint16(port)}, true
	}
	return m, listed && TakesPart(m)
}

// hasMoved reports whether the catalog has a member at another address.
func hasMoved(replica *state.Store, m berth.Member) bool {
	_, n := replica.Read().Node(nil, m.Name)
	return n != nil && !net.ParseIP(n.Address).Equal(net.ParseIP(m.Addr))
}

// divided reports whether gossip has a living server of another cluster. Any host may then write to that catalog.
func (p peers) divided() bool {
	return slices.ContainsFunc(p.cfg.Directory.Indexed().Servers, func(srv member.Server) bool {
		return srv.Status == berth.MemberAlive && !p.cfg.Directory.Home.Includes(srv)
	})
}

func (p peers) isSelf(node string) bool { return strings.EqualFold(node, p.cfg.Self.NodeName) }

func (p peers) livingHosts() (n int) {
	for _, m := range p.members() {
		if m.Status == berth.MemberAlive {
			n++
		}
	}
	return n
}

// isDead reports whether gossip has lost a host while this agent has a leader.
func (p peers) isDead(node string) bool {
	contact, _ := p.cfg.Replica.Contact()
	return contact == Current && p.members()[strings.ToLower(node)].Status != berth.MemberAlive
}

// identify returns the node that has these certificates, if that is a peer.
func (p peers) identify(chain []*x509.Certificate) (node string, err error) {
	t := p.cfg.Credentials.Trust()
	if t == nil || !t.Roster.Enforced() {
		return "", errors.New("this agent's cluster does not enforce host certificates")
	}
	h, err := t.Identify(chain)
	if err != nil {
		return "", err
	}
	if _, ok := p.named(h.Node); !ok || h.Datacenter != p.cfg.Self.Datacenter {
		return "", fmt.Errorf("the %s %q of %s is not a member here", h.Role(), h.Node, h.Datacenter)
	}
	return h.Node, nil
}

// tlsConfig is for both directions. want is the peer's node, or "" for any.
func (p peers) tlsConfig(want string) *tls.Config {
	own := func() (*tls.Certificate, error) {
		if t := p.cfg.Credentials.Trust(); t != nil {
			return &t.Chain, nil
		}
		return nil, errors.New("this agent has no host certificate")
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, ClientAuth: tls.RequireAnyClientCert,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own() },
		InsecureSkipVerify:   true, // VerifyConnection does it: certificates name no address
		VerifyConnection:     func(s tls.ConnectionState) error { return p.verify(&s, want) },
	}
}

func (p peers) verify(s *tls.ConnectionState, want string) error {
	node, err := p.identify(s.PeerCertificates)
	if err == nil && want != "" && !strings.EqualFold(node, want) {
		return fmt.Errorf("the certificate is for the node %q", node)
	}
	return err
}

// connect prepares a source for follow.
func (p peers) connect(ctx context.Context, s *source) {
	s.ctx, s.stop = context.WithCancel(ctx)
	s.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig: p.tlsConfig(s.node.Name), TLSHandshakeTimeout: requestLimit, DisableCompression: true,
			DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(s.ctx, time.Second) // no later than the kernel would try again
				defer cancel()
				return p.cfg.Directory.LAN.Dial(ctx, addr)
			},
		},
	}
}

// get leaves out alone if the response has no body.
func (p peers) get(ctx context.Context, s *source, path string, query url.Values, out any) (http.Header, error) {
	m, ok := p.named(s.node.Name)
	if !ok || m.Status == berth.MemberLeft {
		return nil, errors.New("gossip does not have it")
	}
	u := url.URL{Scheme: "https", Host: membership.GossipAddr(m), Path: path, RawQuery: query.Encode()}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if err := p.verify(resp.TLS, s.node.Name); err != nil { // the roster may have changed since the handshake
		return nil, err
	}
	if resp.Header.Get(headerAddress) == "" && hasMoved(p.cfg.Replica.State(), m) {
		return nil, errors.New("it has moved, and its release does not tell its address")
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxResponse))
	switch {
	case err != nil, resp.StatusCode == http.StatusNoContent:
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("status %d: %.200q", resp.StatusCode, body)
	default:
		err = new(command.Decoder).Value(body, out)
	}
	return resp.Header, err
}
