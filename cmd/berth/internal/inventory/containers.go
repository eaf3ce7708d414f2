package inventory

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// Containers returns the containers whose name or ID begins with container: of all hosts, or of node if that is not
// empty. When no server answers, or the agent is too old to ask others, they are those of the agent.
func Containers(e *cli.Env, node, container string) ([]apitypes.HostContainers, error) {
	hosts, err := e.Agent.Catalog().Containers(e.Ctx, container)
	var refused *client.StatusError
	switch {
	case err == nil:
		return slices.DeleteFunc(hosts, func(h apitypes.HostContainers) bool { return node != "" && !strings.EqualFold(h.Node, node) }), nil
	case !errors.As(err, &refused) || refused.Code != http.StatusNotFound && refused.Code < 500:
		return nil, err
	case node != "":
		return nil, fmt.Errorf("it cannot ask other hosts now; ask the agent of %s itself, by -http-addr: %w", node, err)
	case refused.Code != http.StatusNotFound:
		e.Errorf("Warning: these are the containers of one host only, because no server answers: %s", refused.Text)
	}
	var own apitypes.HostContainers // without a name for its node
	own.Containers, err = e.Agent.Agent().Containers(e.Ctx, client.ContainerQuery{Prefix: container})
	return []apitypes.HostContainers{own}, err
}

// MatchContainers returns the container with this name or ID, or else those of the Compose service, which may be
// written SERVICE.PROJECT. Compose calls its containers PROJECT-SERVICE-NUMBER.
func MatchContainers(reports []berth.ContainerReport, name string) (found []berth.ContainerReport, compose bool) {
	project := ".+"
	service, given, ok := strings.Cut(name, ".")
	if ok {
		project = regexp.QuoteMeta(given)
	}
	composeName, err := regexp.Compile("^" + project + "[-_]" + regexp.QuoteMeta(service) + `[-_]\d+$`)
	for _, r := range reports {
		if r.Name == name || IsIDOf(name, r.Container) {
			return []berth.ContainerReport{r}, false
		}
		if err == nil && composeName.MatchString(r.Name) {
			found = append(found, r)
		}
	}
	return found, len(found) > 0
}

// AsksFor reports whether the container has a service of this name, or its settings ask for one.
func AsksFor(r berth.ContainerReport, name string) bool {
	isName := func(service string) bool { return strings.EqualFold(service, name) }
	return slices.ContainsFunc(r.Ports, func(p berth.PortReport) bool { return isName(p.Service) }) ||
		slices.ContainsFunc(r.Named, isName)
}

// Claims reports whether name means the container, or a service that it asks for.
func Claims(r berth.ContainerReport, name string) bool {
	if AsksFor(r, name) {
		return true
	}
	found, _ := MatchContainers([]berth.ContainerReport{r}, name)
	return len(found) > 0
}

// claimantsLimit bounds the search for claimants, so that a host that hangs cannot delay a command by much.
const claimantsLimit = 3 * time.Second

// Claimants returns the hosts that have containers which claim a name, with only those containers.
func Claimants(outer *cli.Env, name string) (found []apitypes.HostContainers) {
	e := *outer
	var cancel context.CancelFunc
	e.Ctx, cancel = context.WithTimeout(e.Ctx, claimantsLimit)
	defer cancel()
	hosts, _ := Containers(&e, "", "") // without them the caller says that nothing has the name
	for _, h := range hosts {
		h.Containers = slices.DeleteFunc(h.Containers, func(r berth.ContainerReport) bool { return !Claims(r, name) })
		if len(h.Containers) > 0 {
			found = append(found, h)
		}
	}
	return found
}
