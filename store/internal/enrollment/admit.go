package enrollment

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
)

// authorized reads a host's request, and passes it on if the host's token allows the role that it asks for.
func (e *guests) authorized(next func(http.ResponseWriter, *http.Request, enroll.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var host enroll.Request
		if json.NewDecoder(http.MaxBytesReader(w, r.Body, enroll.MaxRequest)).Decode(&host) != nil {
			http.Error(w, "the request cannot be read", http.StatusBadRequest)
			return
		}
		host.Datacenter = cmp.Or(host.Datacenter, e.cfg.Self.Datacenter)
		host.Server = host.Server || host.Datacenter != e.cfg.Self.Datacenter
		if err := e.authorize(host, e.clientsOnly(r)); err != nil {
			http.Error(w, err.Error(), enroll.StatusDenied)
			return
		}
		next(w, r, host)
	}
}

// clientsOnly reports whether a guest's token admits only clients. That includes one that has just expired.
func (e *guests) clientsOnly(r *http.Request) bool {
	t := e.joinToken(r.TLS.ServerName)
	return t == nil || jointoken.ClientsOnly(t.Description)
}

func (e *guests) authorize(host enroll.Request, clientsOnly bool) error {
	roster := e.cfg.Credentials.Roster()
	switch {
	case roster != nil && len(host.CSR) == 0:
		return errors.New("this cluster has host certificates: upgrade berth on this host to 0.3.0 or later")
	case !clientsOnly:
		return nil
	case !roster.Enforced():
		return jointoken.ErrNeedsCertificates
	case host.Server:
		return errors.New("this join token admits only clients of " + e.cfg.Self.Datacenter +
			": for -server or -datacenter, make one with `berth join-token create` on a server")
	}
	// A certificate for the name would let the host rewrite that node's services.
	current := e.cfg.Store.State().Read()
	listed, isListed := roster.Named(host.Datacenter, host.Node)
	switch _, node := current.Node(nil, host.Node); {
	case isListed && listed.Server:
		return fmt.Errorf("%q is the name of a server, and this join token admits only clients: "+
			"run `berth remove` for that server first, or %s", host.Node, enroll.RenameRemedy)
	case !isListed && node != nil && !membership.HasAgent(current, node.Name):
		return fmt.Errorf("the catalog has a node named %q with external services: %s", node.Name, enroll.RenameRemedy)
	}
	return nil
}

// namesake returns the address of a living member with the host's name, or "".
func (e *guests) namesake(host enroll.Request) string {
	for _, m := range e.cfg.Directory.LAN.Members() {
		if m.Status == berth.MemberAlive && strings.EqualFold(m.Name, host.Node) &&
			host.Datacenter == e.cfg.Self.Datacenter {
			return m.Addr
		}
	}
	return ""
}

// mayTakeName keeps a new certificate from cutting off a living member. The address that a host states counts only with
// a token that could make it a server anyway.
func (e *guests) mayTakeName(r *http.Request, host enroll.Request, roster *hostcert.Roster) error {
	other, err := netip.ParseAddr(e.namesake(host))
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // none: another address
	listed, _ := keyStatus(roster, host)
	if err != nil || listed || other == from.Addr().Unmap() || other == host.Addr && !e.clientsOnly(r) {
		return nil
	}
	return enroll.NameTaken(host.Node, other)
}

// serveCertify makes the host a member. It repeats the checks of serveEnroll, which a host may have skipped.
func (e *guests) serveCertify(w http.ResponseWriter, r *http.Request, host enroll.Request) {
	var err error
	roster := e.cfg.Credentials.Roster()
	switch {
	case roster == nil:
		err = errors.New("this cluster has no host certificates")
	case host.Datacenter != e.cfg.Self.Datacenter:
		_, err = e.mayFound(r.Context(), host)
	default:
		err = e.mayTakeName(r, host, roster)
	}
	if err != nil {
		http.Error(w, err.Error(), enroll.StatusDenied)
		return
	}
	// A server that has lost its key may return as a client. authorize has refused that for a client token.
	own, _ := keyStatus(roster, host)
	if former, ok := roster.Named(host.Datacenter, host.Node); ok && former.Server && !host.Server && !own &&
		!e.clientsOnly(r) {
		err = e.cfg.Roster.Revoke(r.Context(), host.Datacenter, host.Node)
	}
	var grant hostcert.Grant
	if err == nil {
		id := hostcert.Identity{Node: host.Node, Datacenter: host.Datacenter, Server: host.Server}
		grant, err = e.cfg.Roster.Certify(r.Context(), id, host.CSR)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	e.logGuest(r, host, "a host with a join token has received a certificate")
	rpc.WriteJSON(w, grant)
}

// serveWithdraw revokes the certificate of a host whose join has failed. Only the holder of its key can ask for that.
func (e *guests) serveWithdraw(w http.ResponseWriter, r *http.Request, host enroll.Request) {
	if listed, _ := keyStatus(e.cfg.Credentials.Roster(), host); listed {
		if err := e.cfg.Roster.Revoke(r.Context(), host.Datacenter, host.Node); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		e.logGuest(r, host, "a host has failed to join, and has given its certificate back")
	}
	rpc.WriteJSON(w, struct{}{})
}

func (e *guests) logGuest(r *http.Request, host enroll.Request, message string) {
	accessor, _ := jointoken.AccessorOf(r.TLS.ServerName)
	e.log.Info(message, "node", host.Node, "datacenter", host.Datacenter, "server", host.Server,
		"from", r.RemoteAddr, "token_id", accessor)
}

// keyStatus reports whether the key of a request is that of the node which it names, or a revoked one.
func keyStatus(roster *hostcert.Roster, host enroll.Request) (listed, revoked bool) {
	key, err := hostcert.RequestedKey(host.CSR)
	if err != nil || roster == nil {
		return false, false
	}
	entry, _ := roster.Named(host.Datacenter, host.Node)
	return entry.Key == key, slices.ContainsFunc(roster.Revoked, func(h hostcert.Host) bool { return h.Key == key })
}
