package completion

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// nameKinds says what NAME stands for in a command's usage line. The other words there speak for themselves.
var nameKinds = map[string]string{
	"drain":     "SERVICE|CONTAINER",
	"history":   "SERVICE|CONTAINER|NODE",
	"instances": "SERVICE|CONTAINER|NODE",
	"resolve":   "DNS_NAME",
}

var (
	fileFlag    = regexp.MustCompile(`(^|-)(file|dir|ca-path|client-cert|client-key|output)$`)
	formatWords = regexp.MustCompile(`\b(pretty|json|secret|hcl|yaml)\b`)
)

// operandKind returns the word of the usage line for an operand, such as SERVICE|CONTAINER.
func (c *completer) operandKind(index int) string {
	usage := strings.Fields(c.command.Args)
	if index >= len(usage) && !strings.Contains(c.command.Args, "...") {
		return ""
	}
	kind := strings.Trim(usage[min(index, len(usage)-1)], "[].12")
	if kind == "NAME" {
		return nameKinds[c.command.Name]
	}
	return kind
}

func (c *completer) operand(index int, current string) (names []string) {
	for kind := range strings.SplitSeq(c.operandKind(index), "|") {
		switch kind {
		case "SERVICE":
			names = append(names, c.services()...)
		case "CONTAINER":
			names = append(names, c.containers()...)
		case "NODE":
			names = append(names, c.nodes()...)
		case "DATACENTER":
			names = c.datacenters()
		case "DNS_NAME":
			names = c.dnsNames()
		case "TYPE":
			names = []string{"A", "AAAA", "ANY", "PTR", "SRV", "TXT"}
		case "FILE", "FILE_OR_FOLDER":
			names = c.files(current)
		}
	}
	return names
}

func (c *completer) flagValues(name, current string) []string {
	switch command := c.command.Name; {
	case !c.needsValue(name):
	case strings.HasSuffix(name, "format"):
		return formatWords.FindAllString(c.flags.Lookup(name).Usage, -1)
	case command == "maint" && name == "service", command == "services deregister" && name == "id":
		return c.instanceIDs()
	case name == "service":
		return c.services()
	case name == "node":
		return c.nodes()
	case strings.HasSuffix(name, "datacenter"):
		return c.datacenters()
	case fileFlag.MatchString(name):
		return c.files(current)
	}
	return nil
}

// read returns nothing if the command asks no agent, or the request fails: an error would garble the user's line.
func read[T any](c *completer, request func(context.Context, *client.Client) (T, error)) (out T) {
	if c.e.Agent != nil {
		out, _ = request(c.e.Ctx, c.e.Agent)
	}
	return out
}

func (c *completer) datacenters() []string {
	return read(c, func(ctx context.Context, agent *client.Client) ([]string, error) {
		return agent.Catalog().Datacenters(ctx)
	})
}

func (c *completer) services() []string {
	return slices.Collect(maps.Keys(read(c, func(ctx context.Context, agent *client.Client) (map[string][]string, error) {
		return agent.Catalog().Services(ctx, client.CatalogQuery{})
	})))
}

func (c *completer) instanceIDs() []string {
	own := read(c, func(ctx context.Context, agent *client.Client) (map[string]apitypes.AgentService, error) {
		return agent.Agent().Services(ctx)
	})
	return slices.Collect(maps.Keys(own))
}

func (c *completer) nodes() (names []string) {
	nodes := read(c, func(ctx context.Context, agent *client.Client) ([]berth.Node, error) {
		return agent.Catalog().Nodes(ctx, client.CatalogQuery{})
	})
	for _, node := range nodes {
		names = append(names, node.Name)
	}
	return names
}

// containers returns the registered containers of all hosts, and the others of one: asking every host would make Tab
// wait for one that is down.
func (c *completer) containers() (names []string) {
	node := c.given["node"]
	all := read(c, func(ctx context.Context, agent *client.Client) (apitypes.Fleet, error) {
		return agent.Catalog().Fleet(ctx)
	})
	for _, in := range inventory.Instances(all) {
		if node == "" || strings.EqualFold(node, in.Node) {
			names = append(names, in.ShortID())
		}
	}
	reports := read(c, func(ctx context.Context, agent *client.Client) ([]berth.ContainerReport, error) {
		return agent.Agent().Containers(ctx, client.ContainerQuery{Node: node})
	})
	for _, r := range reports {
		names = append(names, strings.TrimPrefix(r.Name, "/"))
	}
	return names
}

func (c *completer) dnsNames() (names []string) {
	self := read(c, func(ctx context.Context, agent *client.Client) (apitypes.AgentSelf, error) {
		return agent.Agent().Self(ctx)
	})
	domain := cmp.Or(strings.Trim(self.DebugConfig.DNSDomain, "."), "consul")
	for _, service := range c.services() {
		names = append(names, service+".service."+domain)
	}
	for _, node := range c.nodes() {
		names = append(names, node+".node."+domain)
	}
	return names
}

// files returns the paths that begin with typed. A lone directory comes with its entries, because a shell would end
// a single candidate with a blank.
func (c *completer) files(typed string) []string {
	paths := c.directoryEntries(typed)
	if len(paths) == 1 && strings.HasSuffix(paths[0], "/") {
		paths = append(paths, c.directoryEntries(paths[0])...)
	}
	return paths
}

func (c *completer) directoryEntries(typed string) (paths []string) {
	dir, start := filepath.Split(typed)
	entries, _ := os.ReadDir(cmp.Or(c.expandHome(dir), ".")) // what cannot be read has no candidates
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), start) || start == "" && strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		path := dir + entry.Name()
		if info, err := os.Stat(c.expandHome(path)); err == nil && info.IsDir() {
			path += "/"
		}
		paths = append(paths, path)
	}
	return paths
}
