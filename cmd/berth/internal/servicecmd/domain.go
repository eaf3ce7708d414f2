package servicecmd

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/host/platform"
)

var domainSpecs = []cli.Spec{{
	Name: "domain add", Args: "DOMAIN", Synopsis: "Let containers have host names below a domain",
	Help: "It applies at once to all hosts of this datacenter, and to those that join later. Names that no\n" +
		"container has are still forwarded. With -proxy-labels, a name in the labels for Traefik,\n" +
		"caddy-docker-proxy or nginx-proxy leads to each host on which the container and the proxy are healthy.\n" +
		"A name that resolves already is left alone until a host's proxy has served it on port 443.",
	New: func() cli.Action { return new(domainAddCommand) },
}, {
	Name: "domain list", Synopsis: "List the domains that have been added",
	Help: "On a terminal it also shows where each of their names leads, or why it was left alone. JSON has the names too.",
	New:  func() cli.Action { return new(domainListCommand) },
}, {
	Name: "domain remove", Args: "DOMAIN", Synopsis: "Remove a domain, and the containers' names below it",
	New: func() cli.Action { return new(domainRemoveCommand) },
}}

type domainAddCommand struct{ change domains.Change }

func (c *domainAddCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.BoolFunc("proxy-labels", "also read names from proxy labels, until -proxy-labels=false", setBool(&c.change.ProxyLabels))
	f.BoolFunc("proof", "with -proof=false, take the names in proxy labels without asking the proxy", setBool(&c.change.Proof))
}

// setBool is for a flag that changes nothing unless it is given.
func setBool(to **bool) func(string) error {
	return func(value string) error {
		on, err := strconv.ParseBool(value)
		*to = &on
		return err
	}
}

func (c *domainAddCommand) Run(e *cli.Env, args []string) int {
	name, err := oneDomain(args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	d, err := e.Agent.Domains().Set(e.Ctx, name, c.change)
	if err != nil {
		return domainError(e, "adding the domain", err)
	}
	e.Printf("Names below %s come from %s, on all hosts of this datacenter.", d.Name, nameSources(d))
	if !platform.Linux {
		e.Printf("On this Mac, run the commands that `berth host install --mode print` shows.")
	}
	if warning := domains.SuffixWarning(d.Name); warning != "" {
		e.Errorf("Warning: %s", warning)
	}
	showNames(e, []domains.Domain{d}, true)
	noteNoProof(e, d)
	return 0
}

type domainListCommand struct{}

func (*domainListCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
}

func (*domainListCommand) Run(e *cli.Env, _ []string) int {
	list, err := e.Agent.Domains().List(e.Ctx)
	if err != nil {
		return domainError(e, "listing the domains", err)
	}
	if len(list) == 0 {
		e.Result(list)
		return e.Nothing("No domains beside those of registrator.allow_hosts. Add one with `berth domain add DOMAIN`.")
	}
	rows := [][]string{{"Domain", "Names from"}}
	for _, d := range list {
		rows = append(rows, []string{d.Name, nameSources(d)})
	}
	e.Table(rows)
	names := showNames(e, list, false)
	listed := make([]listedDomain, len(list))
	for i, d := range list {
		listed[i] = listedDomain{d, slices.DeleteFunc(slices.Clone(names), func(n listedName) bool { return !d.Has(n.Name) })}
	}
	e.Result(listed)
	if e.Width() > 0 {
		noteNoProof(e, list...)
	}
	return 0
}

type listedDomain struct {
	domains.Domain
	Names []listedName // nil if they cannot be read
}

type listedName struct{ Name, State string }

type domainRemoveCommand struct{}

func (*domainRemoveCommand) Flags(f *cli.FlagSet) { f.HTTP() }

func (*domainRemoveCommand) Run(e *cli.Env, args []string) int {
	name, err := oneDomain(args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	lost := namesThatNeed(e, name)
	switch existed, err := e.Agent.Domains().Remove(e.Ctx, name); {
	case err != nil:
		return domainError(e, "removing the domain", err)
	case existed && len(lost) > 0:
		e.Printf("Removed %s.\nThese names no longer lead to their services: %s.", name, strings.Join(lost, ", "))
	case existed:
		e.Printf("Removed %s.", name)
	default:
		e.Printf("%s has not been added; `berth domain list` shows the domains.", name)
	}
	return 0
}

func oneDomain(args []string) (string, error) {
	if len(args) != 1 {
		return "", fmt.Errorf("name one domain, such as example.com; got %q", args)
	}
	return domains.Parse(args[0])
}

func nameSources(d domains.Domain) string {
	if d.ProxyLabels {
		return "proxy labels and SERVICE_HOSTS"
	}
	return "SERVICE_HOSTS"
}

// noteNoProof names the domains that take names without proof. A leader of 0.5.0 stores every domain that way.
func noteNoProof(e *cli.Env, list ...domains.Domain) {
	for _, d := range list {
		if d.ProxyLabels && !d.Proof {
			e.Errorf("Note: names below %s are taken without proof, also where the proxy does not serve them. "+
				"If all hosts run berth 0.6.0 or later, `berth domain add -proof %[1]s` changes that.", d.Name)
		}
	}
}

func domainError(e *cli.Env, doing string, err error) int {
	if client.HasStatus(err, http.StatusNotFound) {
		return e.Errorf("Error %s: this agent or the leader is too old for domains. "+
			"Upgrade all hosts to berth 0.5.0 or later; `berth members` shows the versions", doing)
	}
	if strings.Contains(err.Error(), `unknown field "Proof"`) {
		return e.Errorf("Error %s: the leader is too old for -proof, so nothing has changed. Upgrade all hosts to "+
			"berth 0.6.0 or later, or leave the flag out to take the names without proof", doing)
	}
	return e.Errorf("Error %s: %v", doing, err)
}
