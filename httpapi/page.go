package httpapi

import (
	"fmt"
	"strings"
)

func (p placement) String() string {
	return [...]string{"agent", "agent, or dc=", "agent, or node=", "any server", "by read mode", "leader", "leader; without one, agent"}[p]
}

// referencePage returns docs/http-api.md.
func referencePage() string {
	var b strings.Builder
	b.WriteString(referenceHead)
	for _, r := range endpoints() {
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", "`"+r.path+"`", strings.ReplaceAll(r.methods, ",", ", "), r.place, r.need)
	}
	b.WriteString(referenceSameData)
	last := ""
	for _, r := range endpoints() {
		if others := sameData(r.path); len(others) > 0 && r.path != last {
			fmt.Fprintf(&b, "- `%s`: %s\n", r.path, strings.Join(others, ", "))
		}
		last = r.path
	}
	b.WriteString(referenceAbsent)
	for _, a := range absent() {
		fmt.Fprintf(&b, "| `%s` | %s |\n", a[0], a[1])
	}
	return b.String()
}

// sameData lists the other endpoints with the data of path.
func sameData(path string) (others []string) {
	for _, r := range endpoints() {
		if r.reaches(path) {
			others = append(others, "`"+strings.ReplaceAll(r.methods, ",", ", ")+" "+r.path+"`")
		}
	}
	return others
}

const referenceHead = `# HTTP API

berth has the HTTP API of Consul 1.21 on port 8500, so Consul's clients work unchanged. ` + "`make compat`" + ` tests berth with some
of them, which [migration-consul.md](migration-consul.md) names. Consul's documentation describes the endpoints; httpapi/DESIGN.md lists the
differences. berth has these, too:

- ` + "`/v1/agent/explain`" + `: what is registered for each container of a host, and why. ` + "`container=`" + ` is a name or an ID; with
  ` + "`registered=false`" + ` the answer has only containers of which something is not registered.
- ` + "`/v1/catalog/explain`" + `: the same for all hosts, in 2 s at most. A host that is silent has an ` + "`Error`" + `.
- ` + "`/v1/agent/resolve?name=web.service.consul&type=SRV`" + `: what the DNS of a host answers now.

With access control, these three also need service:read. A container is shown if the token may read all its services. One that names no service, and a DNS
name other than ` + "`NAME.service.DOMAIN`" + `, need service:read on all services; such a name also needs node:read on all nodes.
With ` + "`?writable`" + `, ` + "`/v1/catalog/services`, `/v1/catalog/service/`" + ` and the lists of instances and checks below ` + "`/v1/health/`" + `
also have those of services that the token may write, and of a node that it may not read only the name.
[limits.md](limits.md) lists what a request may contain.

A path with an empty or dot segment, such as ` + "`/v1/kv//shop/`" + `, is redirected to the clean path: 301 for reads, 307 for writes.
It counts as written if a key, ID or name is stored under it, if its slashes are percent-encoded, and in every PUT and DELETE of keys.

How to read the table:

- If a path ends in /, a name follows. Endpoints with GET also accept HEAD, and all endpoints accept OPTIONS.
- where: which agent answers. **agent** is the one that you ask. **by read mode** is the leader, or any agent with ` + "`?stale`" + `. **dc=** selects another datacenter.
  **node=** names the node whose agent answers, and dc= then its datacenter: 404 when no agent has that name, 503 when it does not answer.
- needs: what the client's token must allow while [access control](access-control.md) is on. **own node** is the node of the agent that answers.
  Lists leave out what the token may not read. Endpoints below ` + "`/v1/acl/`" + ` answer 401 while access control is off, except the status.
- The two endpoints for maintenance also take ` + "`for=30m`" + ` (1s to 720h): the maintenance then ends by itself. Its check has two more members:
  ` + "`Until`" + `, that time in Unix nanoseconds, and ` + "`By`" + `, the AccessorID of the token that asked.

This page is generated from the code: ` + "`go test ./httpapi -run Reference -update`" + `.

| endpoint | methods | where | needs |
|---|---|---|---|
`

const referenceSameData = `
## Several ways to the same data

` + "`http_config.block_endpoints`" + ` takes endpoints of this table, common beginnings of endpoints, ` + "`/ui/`" + ` and ` + "`/debug/pprof/`" + `.
It also takes an endpoint with the beginning of a name: see [security.md](security.md#blocking-a-prefix).
If you block an endpoint, these endpoints with the same data are blocked too:

`

const referenceAbsent = `
## Missing endpoints

They are answered with 404 and Consul's text for unknown endpoints.

| endpoint | belongs to |
|---|---|
`

func (n need) String() string {
	right := fmt.Sprintf("%s:%s", n.what, n.level)
	switch n.scope {
	case nothing:
		return "nothing"
	case ownNode:
		return right + " on the own node"
	case inAnswer:
		return right + " for each entry"
	case noName:
		return right
	}
	return right + " on the name"
}
