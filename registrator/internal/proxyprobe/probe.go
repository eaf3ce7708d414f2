// Package proxyprobe finds out whether a host's reverse proxy serves a name, by asking as a browser would.
//
// No status says so by itself: for an unknown name Traefik sends 404, nginx-proxy 503, Caddy an empty 200, and a
// catch-all route anything. So the response for the name is compared with those for names that nobody has.
package proxyprobe

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth/internal/proxied"
	"berth/registrator/internal/proxylabels"
)

// Prober sends the requests. It is safe for concurrent use.
type Prober struct {
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Elsewhere reports whether an upstream or another service has an address for the name. It may be nil.
	Elsewhere func(ctx context.Context, name string) (bool, error)
}

// Prove tries the targets in their order, and returns the best result.
func (p Prober) Prove(ctx context.Context, trial proxylabels.Trial) proxylabels.Verdict {
	if trial.Quiet {
		return p.shakeHands(ctx, trial)
	}
	v := proxylabels.Verdict{Proof: proxied.Unserved, LeftAlone: trial.LeftAlone}
	var reasons []string
	for _, target := range trial.Targets {
		if !target.Usual && v.Proof == proxied.Partly {
			break
		}
		cert, err := p.serves(ctx, trial.Route, target)
		inTransition := target.Fault != "" && target.Fault != "unhealthy"
		v.Starting = v.Starting || inTransition || errors.Is(err, errBadGateway)
		if target == trial.Proven {
			v.Unsure, v.Starting = saysNothing(err), v.Starting || errors.Is(err, errFailing)
		}
		if err == nil && v.Proof == proxied.Unserved {
			v.Proof, v.Target = proxied.Partly, target
		}
		if err == nil && target.TLS {
			err = checkCertificate(cert, proxied.Sample(trial.Route.Host))
		}
		switch {
		case target.Usual && err == nil:
			return served(target, cert)
		case target.Usual:
			reasons = append(reasons, target.HostPort()+" "+err.Error())
		case v.Target == target:
			reasons = append(reasons, fmt.Sprintf("it is served on port %d", target.Port))
		}
	}
	v.Why = strings.Join(reasons[:min(len(reasons), maxReasons)], "; ")
	if p.Elsewhere != nil {
		if found, err := p.Elsewhere(ctx, trial.Route.Host); err == nil { // an upstream's outage changes nothing
			v.LeftAlone = found
		}
	}
	return v
}

// shakeHands checks only the certificate of a proven name, which the application does not notice. Behind a route by SNI
// it would.
func (p Prober) shakeHands(ctx context.Context, trial proxylabels.Trial) proxylabels.Verdict {
	target, name := trial.Proven, proxied.Sample(trial.Route.Host)
	if !target.TLS || trial.Route.BySNI() {
		return served(target, nil)
	}
	cert, err := visit{dial: p.Dial, target: target}.certificate(ctx, name)
	if err == nil {
		err = checkCertificate(cert, name)
	}
	if err != nil {
		return proxylabels.Verdict{Proof: proxied.Unserved, Why: target.HostPort() + " " + err.Error(), Unsure: saysNothing(err)}
	}
	return served(target, cert)
}

// served returns the verdict for a target that serves the name. Without TLS, cert is nil.
func served(target proxylabels.Target, cert *x509.Certificate) proxylabels.Verdict {
	v := proxylabels.Verdict{Proof: proxied.Served, Target: target}
	if cert == nil {
		return v
	}
	lastTenth := cert.NotAfter.Add(-cert.NotAfter.Sub(cert.NotBefore) / 10)
	if time.Until(lastTenth) < proxylabels.RecheckEvery {
		v.Ages, v.Expires = lastTenth, cert.NotAfter
	}
	return v
}

// saysNothing reports whether a failure leaves open that clients are served: the proxy has turned only this host away,
// the page is slow, or the port has a check of its own that tells.
func saysNothing(err error) bool {
	is := func(known error) bool { return errors.Is(err, known) }
	return slices.ContainsFunc([]error{errTurnedAway, errSlow, errClientCertificate, errForeign, errRefused}, is)
}

// maxReasons fit into a value of the metadata.
const maxReasons = 3

// checkCertificate accepts any authority, since clients may trust one that this host does not know.
func checkCertificate(cert *x509.Certificate, name string) error {
	switch {
	case cert.VerifyHostname(name) != nil:
		return errors.New("has no certificate for the name")
	case time.Now().After(cert.NotAfter):
		return errors.New("has an expired certificate for the name")
	}
	return nil
}

// serves returns the target's certificate if it routes the name. An error completes a sentence about the target.
func (p Prober) serves(ctx context.Context, r proxylabels.Route, target proxylabels.Target) (*x509.Certificate, error) {
	if target.Fault != "" {
		return nil, fmt.Errorf("belongs to the container %.40s, which is %.40s", target.Container, target.Fault)
	}
	var first error
	for _, path := range samplePaths(r.Paths) {
		v := visit{dial: p.Dial, target: target, route: r, path: path}
		got, err := v.known(ctx)
		if errors.Is(err, errTimeout) && v.routes(ctx, got) {
			return nil, errSlow
		}
		if err != nil {
			return nil, err
		}
		if err = v.judge(ctx, got); err == nil {
			return got.cert, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// samplePaths returns the paths to try. Route.Paths have lost their final slash, which the proxy may insist on.
func samplePaths(paths []string) []string {
	for _, path := range paths {
		path = strings.TrimPrefix(path, "^")
		if i := strings.IndexAny(path, `*+?$|\([{`); i >= 0 { // the literal beginning of a pattern
			path = strings.TrimRight(path[:i], "./")
		}
		if strings.HasPrefix(path, "/") {
			return []string{path, path + "/"}
		}
	}
	return []string{"/"}
}

// refusals are the statuses below 500 that turn a client away. 401 is none: it asks for a login.
var refusals = []int{http.StatusBadRequest, http.StatusForbidden, http.StatusMisdirectedRequest, http.StatusTooManyRequests}

// routes reports whether the proxy deals with an unknown name in time, and not as it did in got.
func (v visit) routes(ctx context.Context, got response) bool {
	other, err := v.unknown(ctx, "berth-unknown")
	return err == nil && (other.status != got.status || other.features != got.features || other.status == dropped)
}

// judge returns nil if got is a response that only a route for the name explains.
func (v visit) judge(ctx context.Context, got response) error {
	switch {
	case got.status == http.StatusBadGateway:
		return errBadGateway
	case got.status >= http.StatusInternalServerError && v.routes(ctx, got):
		return fmt.Errorf("%w %d", errFailing, got.status)
	case got.status >= http.StatusInternalServerError:
		return fmt.Errorf("responds with %d", got.status)
	case slices.Contains(refusals, got.status):
		return fmt.Errorf("%w %d", errTurnedAway, got.status)
	}
	doubt := fmt.Errorf("responds with %d, as it may to any unknown name", got.status)
	if got.status == http.StatusNotFound && strings.HasPrefix(v.route.Host, "*") {
		return doubt // the wildcard is the proxy's catch-all
	}
	before, err := v.unknown(ctx, "berth-unknown")
	switch {
	case err != nil:
		return doubt
	case before.status == http.StatusTooManyRequests:
		return fmt.Errorf("%w, and then %w %d", doubt, errTurnedAway, before.status)
	case before.status == dropped && (got.status == http.StatusNotFound || got.blank):
		return doubt // the proxy may have a certificate for the name, and no route
	case before.status != got.status:
		return nil
	case before.features == got.features:
		return doubt
	}
	// A catch-all page may have the time or a token in it. What differs between two unknown names proves nothing.
	again, err := v.known(ctx)
	if err != nil {
		return err
	}
	after, err := v.unknown(ctx, "berth-unknown-too")
	if err != nil || again.status != got.status || after.status != got.status {
		return doubt
	}
	for i, feature := range before.features {
		if feature == after.features[i] && feature != again.features[i] && feature != got.features[i] {
			return nil
		}
	}
	return doubt
}
