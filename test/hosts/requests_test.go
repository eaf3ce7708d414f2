//go:build hosts

package hosts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// project writes the Compose file of a project, and returns the command that manages it.
func project(h *lab.Host, name, text string) (compose string) {
	h.Sh(fmt.Sprintf("mkdir -p %s; cat >%[1]s/compose.yaml <<'END'\n%s\nEND", name, text))
	return "docker compose --project-directory " + name + " "
}

// responds are the settings of a Compose service that responds with its identity on port 8080.
func responds(identity string, flags ...string) string {
	return "image: webapp, entrypoint: [/webapp, -name, " + strings.Join(append([]string{identity}, flags...), ", ") + ", '8080']"
}

// TestRequests asks who responds, on two hosts that run different applications with the same names. Both have ufw,
// with no other rules than berth has printed.
func TestRequests(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, lab.EnableUFW)
	j := l.NewJudge(hosts...)
	h1, h2 := hosts[0], hosts[1]

	j.CleanStep("published ports")
	shop := project(h2, "shop", `services:
  db: {`+responds("shop-db")+`, ports: ["8080:8080"], labels: {SERVICE_8080_NAME: db}}
  pay: {`+responds("shop-pay", "-drain", "1h")+`, ports: ["8081:8080"], labels: {SERVICE_8080_NAME: pay}}
  api:
    {`+responds("shop-api", "-abrupt", "-delay", "1s")+`, ports: ["8080"], scale: 3,
    labels: {SERVICE_8080_NAME: api, SERVICE_CHECK_HTTP: /, SERVICE_CHECK_INTERVAL: 1s, SERVICE_CHECK_TIMEOUT: 10s}}`)
	h2.Sh(shop + "up -d; berth wait -count 3 api")
	h1.Sh("berth wait db.service.consul; berth wait pay.service.consul; berth wait -count 3 api.service.consul")
	j.Send(j.Clients,
		lab.Call{Name: "db", Port: 8080, Want: "shop-db"},
		lab.Call{Name: "pay.service.consul", Port: 8081, Want: "shop-pay"},
		lab.Call{Name: "api.service.consul", Want: "shop-api"})
	j.Arrive(j.Clients)
	j.Quiet()

	j.Step("random ports")
	random := lab.Call{Name: "api.service.consul", Port: 80, Want: "shop-api"}
	j.Send(j.Clients)
	j.Send(j.ClientsOn(h1), random)
	j.Fail(j.ClientsOn(h1), random, "an A record has no port. Use SRV records or a proxy")
	j.Send(j.Clients)

	redeploys(j, h2, shop)
	ownNames(j, h1)
	overlappingRanges(j, h1, h2)
	otherInstallations(j, h1)
	clonedEngine(j, h1, h2)
	j.Quiet()
}

// redeploys replaces and stops containers of the project shop, while all hosts call them.
func redeploys(j *lab.Judge, h *lab.Host, shop string) {
	j.CleanStep("redeploy.sh")
	lab.Must(j.T, "cp", "compose/redeploy.sh", j.Shared)
	j.Send(j.Clients, lab.Call{Name: "api.service.consul", Want: "shop-api"})
	j.Arrive(j.Clients)
	replaces := func(script string) {
		old := h.Sh(shop + "ps -aq api")
		h.Sh("cd shop; " + script)
		now := strings.Fields(h.Sh(shop + "ps -aq api"))
		if len(now) != 3 || slices.ContainsFunc(now, func(id string) bool { return strings.Contains(old, id) }) {
			j.T.Fatalf("want three new containers, got %v after %s", now, old)
		}
		j.Arrive(j.Clients)
	}
	replaces("/shared/redeploy.sh api")

	j.CleanStep("redeploy.sh, interrupted")
	replaces(interrupted("api", "berth drain | grep redeploy"))
	refusedRedeploys(j, h)

	j.CleanStep("the only instance stops slowly")
	j.Send(j.Clients, lab.Call{Name: "pay.service.consul", Port: 8081, Want: "shop-pay"})
	j.Arrive(j.Clients)
	h.Sh(shop + "kill -s TERM pay")
	h.Await("berth instances pay | grep stopping")
	j.Arrive(j.Clients)

	j.Step("and is drained")
	h.Sh("berth drain -yes -wait -type service pay")
	for _, c := range j.Hosts {
		c.Sh("! getent hosts pay.service.consul") // at the first try
	}
	j.Send(j.Clients)
	h.Sh(shop + "up -d --no-deps --force-recreate -t 0 pay; berth wait pay")
}

// interrupted is a script that presses Ctrl-C in redeploy.sh as soon as a condition holds. timeout passes the signal on
// to the whole process group, as a terminal does. That also ends tee, so the script's output is gone.
func interrupted(service, condition string) string {
	return fmt.Sprintf(`timeout 120 bash -c 'exec /shared/redeploy.sh %s > >(exec tee log) 2>&1' &
		until %s; do kill -0 $!; sleep 0.1; done
		kill -INT $!; wait $! || true`, service, condition)
}

// refusedRedeploys must leave the old containers as they were.
func refusedRedeploys(j *lab.Judge, h *lab.Host) {
	write := func(flags ...string) string {
		return project(h, "jobs", `services:
  fixed: {`+responds("fixed", "-abrupt")+`, ports: ["8080"], labels: {SERVICE_8080_NAME: fixed, SERVICE_8080_ID: one}}
  slow:
    {`+responds("slow", flags...)+`, ports: ["8080"],
    labels: {SERVICE_8080_NAME: slow, SERVICE_CHECK_HTTP: /, SERVICE_CHECK_INTERVAL: 1s}}`)
	}
	jobs := write("-abrupt")
	h.Sh(jobs + "up -d; berth wait fixed; berth wait slow")
	old := h.Sh(jobs + "ps -aq")
	h.Sh("cd jobs; /shared/redeploy.sh fixed 2>&1 | grep 'cannot share SERVICE_8080_ID=one'")
	write("-abrupt", "-delay", "1h")
	h.Sh("cd jobs; " + interrupted("slow 0", "berth instances slow | grep jobs-slow-2"))
	testutil.Equal(j.T, h.Sh(jobs+"ps -aq"), old)
	h.Sh("berth wait slow; " + jobs + "down")
}

// ownNames runs a project with a db of its own, beside the registered db of another application.
func ownNames(j *lab.Judge, h *lab.Host) {
	client := j.NewClient(h, "blog")
	app := []*lab.Client{client}
	blog := project(h, "blog", `services:
  app: {`+client.ComposeService()+`, restart: always}
  db: {`+responds("blog-db")+`, restart: unless-stopped, networks: {default: {aliases: [api]}}}`)
	own := lab.Call{Name: "db", Port: 8080, Want: "blog-db"}
	alias := lab.Call{Name: "api", Port: 8080, Want: "blog-db"}
	others := []lab.Call{{Name: "db.service.consul", Port: 8080, Want: "shop-db"}, {Name: "pay", Port: 8081, Want: "shop-pay"}}
	j.Send(app, append(others, own, alias)...)
	down := func() {
		j.Fail(app, own, "In the Compose project blog, the short name db is the project's own")
		j.Fail(app, alias, "In the Compose project blog, the short name api is the project's own")
		j.Arrive(app, others...)
	}

	j.Step("own db runs")
	h.Sh(blog + "up -d")
	j.Arrive(app)

	j.Step("own db stopped")
	h.Sh(blog + "stop db")
	down()

	j.Step("own db stopped, reboot")
	h.Reboot()
	down()

	j.Step("own db recreated")
	h.Sh(blog + "up -d; " + blog + "up -d --force-recreate")
	j.Arrive(app)

	j.Step("own db removed")
	h.Sh(blog + "rm -sf db; systemctl restart berth")
	down()

	j.Step("own db, ndots:2")
	h.Sh("echo 'options ndots:2' >>/etc/resolv.conf; " + blog + "up -d --force-recreate")
	h.Sh(blog + "exec app /usr/bin/grep ndots:2 /etc/resolv.conf")
	j.Arrive(app)
	h.Sh(blog + "stop db")
	down()
	j.Send(app)
	h.Sh("sed -i /ndots/d /etc/resolv.conf; " + blog + "down")
}

// overlappingRanges registers a container's own address, which on the other host is that of another application.
func overlappingRanges(j *lab.Judge, h1, h2 *lab.Host) {
	web := func(h *lab.Host, name, subnet, more string) string {
		return project(h, name, `services: {web: {`+responds(name+"-web")+more+`}}
networks:
  default:
    ipam: {config: [{subnet: `+subnet+`}]}
    driver_opts: {com.docker.network.bridge.gateway_mode_ipv4: nat-unprotected} # Docker 28 drops routed packets otherwise`)
	}
	const internal = ", expose: [8080], labels: {SERVICE_8080_NAME: web, SERVICE_ADDRESS_MODE: internal}"
	byName, bySRV := lab.Call{Name: "web", Port: 8080, Want: "store-web"}, lab.Call{Name: "web.service.consul", Want: "store-web"}
	shell2 := j.ClientsOn(h2)[:1] // Docker keeps the container there out of other networks

	j.Step("internal, same range")
	h1.Sh(web(h1, "wiki", "172.28.0.0/16", "") + "up -d")
	store := web(h2, "store", "172.28.0.0/16", internal)
	h2.Sh(store + "up -d; berth wait web")
	j.Send(append(j.ClientsOn(h1), shell2...), byName, bySRV)
	j.Arrive(shell2)
	for _, c := range []lab.Call{byName, bySRV} {
		j.Fail(j.ClientsOn(h1), c, `172\.28\.0\.2, which on host-1 belongs to the Docker network wiki_default`)
	}
	j.Send(j.Clients)

	j.Step("internal, routed")
	h2.Sh(store + "down")
	routed := j.Address(128) + "/28" // the lab's network carries no other addresses than its own
	h2.Sh(web(h2, "store", routed, internal) + "up -d; iptables -I FORWARD -d " + routed + " -j ACCEPT")
	h1.Sh("ip route add " + routed + " via " + h2.IP + "; berth wait web.service.consul")
	j.Send(append(j.ClientsOn(h1), shell2...), byName, bySRV)
	j.Arrive(append(j.ClientsOn(h1), shell2...))
	j.Quiet()
	j.Send(j.Clients)
	h2.Sh(store + "down")
}
