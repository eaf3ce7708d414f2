//go:build hosts

package hosts

import (
	"slices"

	"berth/internal/testkit/lab"
)

// changeMembership takes a datacenter that runs web through a second datacenter, a leave, a removal and a key rotation.
// No request may fail. It leaves far as the only host of dc2, with an instance of web.
func changeMembership(l *lab.Lab, j *lab.Judge, dc1 []*lab.Host, far, spare *lab.Host) {
	server, client := dc1[0], dc1[2]
	quiet := func(dc2 ...*lab.Host) {
		for _, h := range slices.Concat(dc1, dc2) {
			h.Await(lab.Healthy)
		}
		j.Arrive(j.Clients)
	}

	j.CleanStep("a second datacenter")
	far.Install()
	spare.Install()
	forClients := l.JoinToken(server.Sh("berth join-token create -client"))
	far.Refuses("berth init -yes -datacenter dc2 -join "+forClients, "admits only clients")
	printed := far.Sh("berth init -yes -datacenter dc2 -join " + l.JoinToken(server.Sh("berth join-token create")))
	far.Sh("getent hosts web.service.dc1.consul; berth acl token create -description ci -policy-name global-management")
	far.Sh(runWeb("web", far.IP, "") + "; berth wait web")
	client.Await("getent hosts web.service.dc2.consul")
	j.Send(j.Clients, slices.Concat(webCalls, []lab.Call{{Name: "web.service.dc2.consul", Port: 8080, Want: "web"}})...)
	spare.Sh("berth init -yes -join " + l.ClientToken(printed))
	quiet(far, spare)
	everydayAccess(spare)

	j.CleanStep("a client leaves, and misses a key")
	spare.Sh("berth leave")
	spare.Await("systemctl is-active berth | grep -x inactive")
	server.Sh("berth keyring -rotate")
	spare.Sh("systemctl start berth; getent hosts example.com")
	spare.Refuses("berth health", "berth join")
	far.Sh("berth members -status left | grep " + spare.Name)
	spare.Sh("berth join " + far.IP)
	quiet(far, spare)

	j.CleanStep("it becomes a server")
	far.Sh("berth operator autopilot set-config -server-stabilization-time 1s") // to save the test 10 s
	spare.Sh("berth init -yes -server -join " + l.JoinToken(printed))
	spare.Sh(runWeb("web", spare.IP, "") + "; berth wait web")
	far.Await("[ $(berth operator raft list-peers | grep -cw true) = 2 ]")
	j.Arrive(j.Clients)

	j.CleanStep("and is removed")
	const key = `grep -o '"GossipKeys":[^]]*' /var/lib/berth/credentials.json`
	rootToken, oldKey := spare.Sh("cat /var/lib/berth/cli.token"), spare.Sh(key)
	far.Sh("berth remove -yes " + spare.Name)
	far.Refuses("berth kv put -token "+rootToken+" a b", "ACL not found")
	if client.Sh(key) == oldKey || spare.Sh(key) != oldKey {
		l.T.Error("after a removal, all but the removed host must have a new gossip key")
	}
	spare.Await("berth health 2>&1 | grep 'berth init -join'")
	spare.PowerOff()
	quiet(far)
	j.Send(j.Clients, webCalls...)
}

// everydayAccess checks what a client's users can do without a token.
func everydayAccess(h *lab.Host) {
	h.Sh(`echo 'http_config: {open_to: [containers]}' >/etc/berth/open.yaml; systemctl restart berth
		docker network create --subnet 172.30.9.0/24 late
		docker run -d --name own --network late -p 8090:8080 -l SERVICE_8080_NAME=own webapp; berth wait own`)
	h.Await(`nsenter -n -t "$(docker inspect -f '{{.State.Pid}}' own)" ` +
		"berth health -http-addr 172.30.9.1:8500")
	h.Sh("useradd -G docker dev; runuser -u dev berth instances own | grep 8090")
	h.Refuses("runuser -u dev berth kv put a b", "berth acl token create")
	h.Sh("berth drain -yes own; docker rm -f own; docker network rm late")
}
