package main

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"berth"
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
	usage := strings.Fields(c.command.args)
	if index >= len(usage) && !strings.Contains(c.command.args, "...") {
		return ""
	}
	kind := strings.Trim(usage[min(index, len(usage)-1)], "[].12")
	if kind == "NAME" {
		return nameKinds[c.command.name]
	}
	return kind
}

func (c *completer) operand(index int, current string) (names []string) {
	for kind := range strings.SplitSeq(c.operandKind(index), "|") {
		switch kind {
		case "SERVICE":
			names = append(names, c.keysOf("/v1/catalog/services")...)
		case "CONTAINER":
			names = append(names, c.containers()...)
		case "NODE":
			names = append(names, c.nodes()...)
		case "DATACENTER":
			c.get("/v1/catalog/datacenters", &names)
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

func (c *completer) flagValues(name, current string) (values []string) {
	switch command := c.command.name; {
	case !c.needsValue(name):
	case strings.HasSuffix(name, "format"):
		return formatWords.FindAllString(c.flags.Lookup(name).Usage, -1)
	case command == "maint" && name == "service", command == "services deregister" && name == "id":
		return c.keysOf("/v1/agent/services") // IDs of instances
	case name == "service":
		return c.keysOf("/v1/catalog/services")
	case name == "node":
		return c.nodes()
	case strings.HasSuffix(name, "datacenter"):
		c.get("/v1/catalog/datacenters", &values)
	case fileFlag.MatchString(name):
		return c.files(current)
	}
	return values
}

// get leaves out empty if the command asks no agent, or the request fails: an error would garble the user's line.
func (c *completer) get(path string, out any, query ...string) {
	if c.e.agent != nil {
		_ = c.e.agent.Get(c.e.ctx, path, client.Query(query...), out)
	}
}

func (c *completer) keysOf(path string) []string {
	var object map[string]any
	c.get(path, &object)
	return slices.Collect(maps.Keys(object))
}

func (c *completer) nodes() (names []string) {
	var nodes []berth.Node
	c.get("/v1/catalog/nodes", &nodes)
	for _, node := range nodes {
		names = append(names, node.Name)
	}
	return names
}

// containers returns the registered containers of all hosts, and the others of one: asking every host would make Tab
// wait for one that is down.
func (c *completer) containers() (names []string) {
	node := c.given["node"]
	var all fleet
	c.get("/v1/catalog/instances", &all)
	for _, in := range all.instances() {
		if node == "" || strings.EqualFold(node, in.Node) {
			names = append(names, in.container())
		}
	}
	var reports []berth.ContainerReport
	c.get("/v1/agent/explain", &reports, "node", node)
	for _, r := range reports {
		names = append(names, strings.TrimPrefix(r.Name, "/"))
	}
	return names
}

func (c *completer) dnsNames() (names []string) {
	var self selfResponse
	c.get("/v1/agent/self", &self)
	domain := cmp.Or(strings.Trim(self.DebugConfig.DNSDomain, "."), "consul")
	for _, service := range c.keysOf("/v1/catalog/services") {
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
