package failoverapi

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/domains"
	"berth/internal/text/servicename"
	"berth/internal/text/spelling"
)

// failoverLabel leaves the length to maxFailoverLabel: a counted repetition of these classes compiles to 2.5 MB.
var failoverLabel = regexp.MustCompile(`^[\pL\pN][\pL\pM\pN_-]*$`)

const maxFailoverLabel = 63

var hostName = regexp.MustCompile(`^(\*|[a-z0-9_-]{1,63})(\.[a-z0-9_-]{1,63})+$`)

const maxHostName = 253

// writableFailover returns the service that the path means, if the token may write it.
func (h *Handlers) writableFailover(c *web.Call, targets []string) (string, error) {
	name, err := failoverService(c.Tail, cmp.Or(strings.ToLower(strings.Trim(h.cfg.DNSDomain, ".")), "consul"))
	if err != nil {
		if name = strings.TrimSuffix(strings.ToLower(c.Tail), "."); !h.isHostName(name) {
			return "", err
		}
	} else if label := servicename.Label(name); label != name {
		// A container's my_app is registered as my-app, but the API and files may register my_app itself.
		if !c.WritesService(name) && !c.WritesService(label) || !h.isExactService(c, name, targets) {
			name = label
		}
	}
	if name == berth.ConsulServiceName {
		return "", berth.Invalid("The service consul lists this datacenter's own servers, and cannot fail over: " +
			"ask for consul.service.DATACENTER.consul instead")
	}
	if name != c.Tail {
		if err := c.AskAuthorizer("service", web.VerbWrite, name); err != nil {
			return "", err
		}
	}
	return name, c.May(acl.Service, acl.Write, name)
}

// isHostName reports whether proxy labels may have a name, or it has a failover from when they could.
func (h *Handlers) isHostName(name string) bool {
	if len(h.cfg.Failovers.Failovers()[name]) > 0 {
		return true
	}
	if h.cfg.Domains == nil || len(name) > maxHostName || !hostName.MatchString(name) {
		return false
	}
	list, _ := h.cfg.Domains.Domains()
	return domains.Proxied(list, name)
}

// isExactService reports whether a failover has just this name, or else the nearest instances that it finds.
func (h *Handlers) isExactService(c *web.Call, name string, targets []string) bool {
	source := h.cfg.Failovers
	if len(source.Failovers()[name]) > 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(c.Ctx, siteLimit)
	defer cancel()
	for _, dc := range append([]string{h.cfg.Datacenter}, targets...) {
		for _, spelt := range []string{name, servicename.Label(name)} {
			if entries, err := source.Instances(ctx, dc, spelt); err == nil && len(entries) > 0 {
				return strings.EqualFold(entries[0].Service.Name, name)
			}
		}
	}
	return false
}

// failoverService returns the service in a name such as Web or web.service.consul.
func failoverService(given, domain string) (string, error) {
	name, rest, _ := strings.Cut(strings.TrimSuffix(strings.ToLower(given), "."), ".")
	if rest != "" && rest != "service" && rest != "service."+domain {
		return "", berth.Invalid(fmt.Sprintf("Invalid service name %.100q: write it as web or web.service.%s, "+
			"without a tag or a datacenter. A host name must be below a domain that reads proxy labels; "+
			"for one in SERVICE_HOSTS, name its service", given, domain))
	}
	if utf8.RuneCountInString(name) > maxFailoverLabel || !failoverLabel.MatchString(name) {
		return "", berth.Invalid(fmt.Sprintf("Invalid service name %.100q: use up to 63 letters, digits, - and _, "+
			"as `berth catalog services` lists it", given))
	}
	return name, nil
}

// failoverTargets validates the datacenters of a failover, and spells them as known does.
func failoverTargets(given []string, own string, known []string) (targets []string, err error) {
	if len(given) == 0 {
		return nil, berth.Invalid(`Missing Datacenters: send {"Datacenters": ["dc2"]}, or DELETE the failover`)
	}
	others := slices.DeleteFunc(slices.Clone(known), func(dc string) bool { return dc == own })
	for _, name := range given {
		i := slices.IndexFunc(others, func(dc string) bool { return strings.EqualFold(dc, name) })
		switch {
		case strings.EqualFold(name, own):
			return nil, berth.Invalid(own + " is this datacenter, which always comes first: name only others")
		case i < 0:
			return nil, berth.Invalid(fmt.Sprintf("Unknown datacenter %.100q: %s", name, datacenterHint(name, others)))
		case slices.Contains(targets, others[i]):
			return nil, berth.Invalid("Datacenter " + others[i] + " is named twice: name each once")
		}
		targets = append(targets, others[i])
	}
	return targets, nil
}

func datacenterHint(name string, others []string) string {
	if len(others) == 0 {
		return "this datacenter knows no other; connect them with `berth join -wan`"
	}
	if strings.Contains(name, ",") {
		return "give each datacenter separately, without commas"
	}
	distance := func(dc string) int { return spelling.Distance(strings.ToLower(name), dc) }
	closest := slices.MinFunc(others, func(a, b string) int { return distance(a) - distance(b) })
	if distance(closest) <= max(1, len(closest)/3) {
		return fmt.Sprintf("did you mean %s? `berth catalog datacenters` lists them", closest)
	}
	return "use one of " + strings.Join(others, ", ")
}
