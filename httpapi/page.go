package httpapi

import (
	"fmt"
	"slices"
	"strings"
)

// referencePage returns docs/reference/http-api.md.
func referencePage() string {
	var routes, blocked, missing pathRows
	for _, r := range endpoints() {
		resource := strings.Split(r.path, "/")[2]
		methods := strings.ReplaceAll(r.methods, ",", ", ")
		permission := r.need.String()
		if r.alsoNeeds != "" {
			permission += " and " + r.alsoNeeds
		}
		routes.add(resource, r.path, fmt.Sprintf("%s | %s | %s", methods, r.place, permission))
		if others := sameData(r.path); len(others) > 0 {
			blocked.add("", r.path, strings.Join(others, ", "))
		}
	}
	for _, a := range absent() {
		missing.add("", a[0], a[1])
	}
	return referenceHead + routes.format("| %s | %s |\n") +
		referenceSameData + blocked.format("- %s: %s\n") +
		referenceAbsent + missing.format("| %s | %s |\n")
}

// pathRows gives the paths of one group that have the same text a common row.
type pathRows []pathRow

type pathRow struct {
	group, text string
	paths       []string
}

func (rows *pathRows) add(group, path, text string) {
	path = "`" + path + "`"
	i := slices.IndexFunc(*rows, func(r pathRow) bool { return r.group == group && r.text == text })
	if i < 0 {
		*rows = append(*rows, pathRow{group, text, []string{path}})
	} else if row := &(*rows)[i]; !slices.Contains(row.paths, path) {
		row.paths = append(row.paths, path)
	}
}

func (rows pathRows) format(layout string) string {
	var b strings.Builder
	for _, r := range rows {
		fmt.Fprintf(&b, layout, strings.Join(r.paths, ", "), r.text)
	}
	return b.String()
}

// sameData lists the other endpoints with the data of path. It names their methods unless all
// are meant.
func sameData(path string) (others []string) {
	all := endpoints()
	partly := map[string]bool{}
	for _, r := range all {
		partly[r.path] = partly[r.path] || !r.reaches(path)
	}
	for _, r := range all {
		name := r.path
		if partly[r.path] {
			name = strings.ReplaceAll(r.methods, ",", ", ") + " " + name
		}
		if r.reaches(path) {
			others = append(others, "`"+name+"`")
		}
	}
	return slices.Compact(others)
}

const referenceHead = `# HTTP API

Point a Consul client at port 8500: berth serves the HTTP API of Consul 1.21, which Consul's documentation describes.
See also the [differences](../../httpapi/DESIGN.md#differences-from-consul), the [limits](limits.md) and the
[tested clients](platforms.md).

## Reads at a client agent

Send API requests to the agent on your own host. It serves reads of nodes, services and checks from its catalog replica
once the leader has confirmed that this is current, so results, indexes and permissions are the leader's.
Blocking queries wait there too, and cost the servers one small request per host, token and change or timeout.
They see a change at the same time as the host's DNS.

In [some cases](../../httpapi/DESIGN.md#reads-at-a-client-agent), as while it is behind, the agent forwards the read instead.

## Blocking queries

A query ends when its result changes. As in Consul, it may also end with the same body and a higher index.

- ` + "`/v1/catalog/services`" + ` ends at any change of an instance or a node, such as a new port or address, but not of a check.
- ` + "`wait`" + ` counts from the request's arrival, whichever servers it then visits. It takes longer only as any read does:
  up to 6 s to notice a silent server, and without a leader up to ` + "`performance.rpc_hold_timeout`" + `.
- ` + "`?consistent`" + ` and ` + "`max_stale`" + ` hold at the time of the response. An agent that is cut off meanwhile returns 500,
  about 20 s after the wait at worst.
- A client agent reports ` + "`X-Consul-KnownLeader: false`" + ` once its catalog replica is more than 2 s old.
- A change of a token, role or policy ends only the queries of the tokens that it affects, and reads below ` + "`/v1/acl/`" + `.

A few queries [end more or less often](../../httpapi/DESIGN.md#differences-from-consul) than Consul's.

## Additions

- ` + "`/v1/agent/explain`" + ` shows what is registered for each container, and why. ` + "`container=`" + ` selects a name or ID, and
  ` + "`registered=false`" + ` the containers with something unregistered. One that the agent's constraint excludes is shown only
  by its name or ID.
- ` + "`/v1/catalog/explain`" + ` does so for all hosts within 2 s. An unresponsive host has an ` + "`Error`" + `.
- ` + "`/v1/agent/resolve?name=web.service.consul&type=SRV`" + ` returns a host's DNS response. With ` + "`why`" + ` it also has
  [the decision](dns.md#which-source-responds) behind that response.
- ` + "`/v1/agent/reach/web`" + ` says how this host can call a service, and ` + "`/v1/agent/urls`" + ` maps each service to its best
  [URL](addresses.md#the-urls-of-a-service).
- ` + "`/v1/catalog/instances`" + ` lists all instances by node, with their [verdicts](failures.md#verdicts). ` + "`only-passing=`" + ` overrides
  that option of the responding agent. A blocking query may return only the changed nodes, without ` + "`Verdict`" + ` and ` + "`Reason`" + `.
  Read the whole list again when ` + "`Rules`" + ` changes.
- The ` + "`Definition`" + ` of an alias check has its ` + "`AliasNode`" + ` and ` + "`AliasService`" + `.
- A service's definition may have ` + "`Hosts`" + `, its [names in your domains](devices.md). That also needs node:write on the agent's node.
- An HTTP check's definition may have ` + "`AcceptStatus`" + `, the [statuses that pass besides 2xx](labels.md#an-application-behind-a-login),
  as a number, a string or a list.
- Both maintenance endpoints take ` + "`for=30m`" + ` (1s to 720h). The check then has ` + "`Until`" + `, the end in Unix nanoseconds,
  and ` + "`By`" + `, the requester's AccessorID. For an instance, node:write on its host with service:read is enough.
- berth's own commands and web UI use [further parameters](../../httpapi/DESIGN.md#parameters-for-berths-own-clients).

The explain endpoints show a container if the token has service:read on each of its services, or on all services if it
has none. Resolving ` + "`NAME.service.DOMAIN`" + ` needs read access to the service and its nodes; other names need it to all
services and nodes.

### Problems

` + "`GET /v1/health/problems`" + ` returns the [problems](problems.md), worst first, filtered by node:read and
service:read. ` + "`?advice`" + ` adds the warnings that leave the exit status of ` + "`berth doctor`" + ` at 0.

| field | meaning |
|---|---|
| ` + "`ID`" + `, ` + "`Kind`" + `, ` + "`Severity`" + `, ` + "`Datacenter`" + ` | ` + "`ID`" + ` is stable while the problem is open |
| ` + "`What`" + `, ` + "`Since`" + `, ` + "`Why`" + `, ` + "`Remedy`" + ` | for people; except for crashes, ` + "`Since`" + ` resets when the leader changes or the reporting agent restarts |
| ` + "`Node`" + `, ` + "`Service`" + `, ` + "`Container`" + `, ` + "`Nodes`" + `, ` + "`Services`" + ` | the subject |
| ` + "`Down`" + ` | services left without a healthy instance |
| ` + "`ExitCode`" + ` | of a crash |
| ` + "`Dismissible`" + ` | true for a crash and for every warning |

In blocking queries the index is a hash: compare it only for equality. Up to 1,000 hosts, a change shows within a second
if it concerns a container, a check, the connection to Docker or a reload. What a host has to look for, such as a full
disk, its resolver's settings or a stale catalog replica, takes up to 10 s.

` + "`DELETE /v1/health/problem/<ID>`" + ` [dismisses](problems.md#dismiss-a-warning) a problem. A warning that only a command
on its host finds also needs ` + "`?host=NODE`" + `. ` + "`GET /v1/health/dismissed`" + ` lists the dismissed warnings, with the time of the
dismissal in ` + "`Since`" + `, and ` + "`DELETE /v1/health/dismissed/<ID>`" + ` brings one back. All these routes take ` + "`dc`" + `.

` + "`PUT /v1/agent/notify/test`" + ` sends a [test notification](../operations.md#notifications), and returns ` + "`Delivered`" + ` and the
receiver's ` + "`Response`" + `. An agent without a receiver responds with 400.

### Lookups

` + "`GET /v1/catalog/lookups`" + ` returns [who calls which service](../calling.md#who-calls-a-service), with an object for each
host. It waits 2 s for them, or ` + "`timeout=`" + ` (at most ` + "`5s`" + `). It needs a server. ` + "`GET /v1/agent/lookups`" + ` returns one host's
object, and needs none. Both take ` + "`service=`" + `.

| field | meaning |
|---|---|
| ` + "`Node`" + `, ` + "`Status`" + ` | the host, and ` + "`ok`" + `, ` + "`off`" + `, ` + "`unsupported`" + ` or ` + "`unreachable`" + ` |
| ` + "`Since`" + ` | when recording began |
| ` + "`Dropped`" + `, ` + "`Warning`" + ` | whether rows were dropped, and why the list is incomplete |
| ` + "`Lookups`" + ` | rows with ` + "`Service`" + `, ` + "`Name`" + `, ` + "`Address`" + `, ` + "`Count`" + `, ` + "`Last`" + ` and ` + "`Result`" + `, which has hyphens: ` + "`not-found`" + ` |

Where they apply, rows also have ` + "`Container`" + `, ` + "`Stopped`" + `, ` + "`ClientServices`" + `, ` + "`Suggestion`" + `, and the ` + "`Datacenter`" + ` that the
name states.

## Endpoints

A path that ends in a slash takes a name. GET implies HEAD, and every endpoint accepts OPTIONS. A path with an empty or
dot segment is redirected to the clean path (301 for reads, 307 for writes). It is taken literally if something is stored
under it, its slashes are percent-encoded, or the request writes or deletes keys. While a key exists under neither
path, a blocking query waits for both.

- **agent** is the one that receives the request. **by read mode** is the leader, or with ` + "`?stale`" + ` any agent that has
  the data.
- **dc=** selects a datacenter. **node=** selects that node's agent: 404 if there is none, 503 if it does not respond.
- On Consul's endpoints, a temporary failure is 500, which Consul's clients retry: there is no leader, or an agent is
  starting or stopping. A request over a [limit](limits.md) of rate or connections gets 429.
- Permissions apply with [ACLs](../security.md#access-control): on the **named** object, or on the **local** node of the serving
  agent. A **filtered** list omits what the token may not read. Without ACLs, ` + "`/v1/acl/`" + ` endpoints return 401, except the status.

| endpoints | methods | served by | permission |
|---|---|---|---|
`

const referenceSameData = `
## Several ways to the same data

` + "`http_config.block_endpoints`" + ` takes endpoints, their prefixes, ` + "`/ui/`" + `, ` + "`/debug/pprof/`" + `, and an endpoint with a
[name prefix](api-access.md#blocking-a-prefix). Blocking an endpoint before the colon also blocks those after it:

`

const referenceAbsent = `
## Missing endpoints

These return 404, as unknown endpoints do in Consul.

| endpoints | belong to |
|---|---|
`
