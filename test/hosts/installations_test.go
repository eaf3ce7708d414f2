//go:build hosts

package hosts

import (
	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
)

// startDocker also restarts it. Its unit allows only three starts in a minute.
const startDocker = "systemctl reset-failed docker; systemctl restart docker"

// otherInstallations sets up the host's resolver in other ways than `berth init` does. Where berth cannot guard a
// project's names, the doctor must say so beforehand, and its remedy must work.
func otherInstallations(j *lab.Judge, h *lab.Host) {
	client := j.NewClient(h, "forum")
	app := []*lab.Client{client}
	own := lab.Call{Name: "db", Port: 8080, Want: "forum-db"}
	other := lab.Call{Name: "pay", Port: 8081, Want: "shop-pay"}
	var forum string
	up := func(settings string) {
		forum = project(h, "forum", "services:\n  app: {"+client.ComposeService()+settings+"}\n"+
			"  db: {"+responds("forum-db")+"}")
		h.Sh(forum + "up -d")
	}
	reinstall := func(install string) {
		h.Sh("berth host uninstall; " + install + "; " + startDocker)
	}
	guarded := func() {
		j.Quiet()
		j.Send(app, own, other)
		j.Arrive(app)
		h.Sh(forum + "stop db")
		j.Fail(app, own, "In the Compose project forum, the short name db is the project's own")
		j.Send(app)
		h.Sh(forum + "down")
	}

	j.Step("dns_search, repaired")
	up(", dns_search: service.consul")
	j.DoctorSays(h, "Replace service.consul by short.consul in the project")
	up(", dns_search: short.consul")
	guarded()

	j.Step("installed by 0.2.0, repaired")
	lab.Must(j.T, "cp", testrelease.Binary(j.T, testrelease.Third), j.Shared+"/berth-0.2.0")
	reinstall("ufw allow in to 172.17.0.1 port 53; /shared/berth-0.2.0 host install --yes")
	up("")
	j.DoctorSays(h, "containers inherit the search domain service.consul")
	h.Sh("berth host install --yes")
	j.DoctorSays(h, "forum-app-1 has service.consul in its search list")
	h.Sh(forum + "restart")
	h.Await("berth doctor >found || true; ! grep -E 'search list|restart docker|another application' found")
	guarded()

	j.Step("--no-docker, repaired")
	reinstall("berth host install --yes --no-docker")
	up("")
	j.DoctorSays(h, "`dns: 169.254.53.1`")
	up(", dns: 169.254.53.1")
	guarded()

	reinstall("berth host install --yes --no-fallback")
	j.CleanStep("--no-fallback")
	j.Send(j.ClientsOn(h), other, lab.Call{Name: "db.service.consul", Port: 8080, Want: "shop-db"})
	for range 5 { // enough lookups that a race with a fallback would show
		j.Arrive(j.ClientsOn(h))
	}
}

// clonedEngine gives h the engine ID and the networks of original, which runs the project shop.
func clonedEngine(j *lab.Judge, h, original *lab.Host) {
	j.Send(j.Clients)
	j.Step("cloned network, repaired")
	idFile := "etc/docker/key.json"
	if original.DockerMajor() >= 23 {
		idFile = "var/lib/docker/engine-id"
	}
	original.Sh("tar -C / -cf /shared/clone.tar var/lib/docker/network " + idFile)
	h.Sh("systemctl stop docker.socket docker; tar -C / -xf /shared/clone.tar; " + startDocker)
	client := j.NewClient(h, "shop")
	shop := project(h, "shop", "services: {app: {"+client.ComposeService()+"}}")
	h.Sh(shop + "up -d")
	j.DoctorSays(h, "the IDs of its engine and of shop_default are those on")
	h.Sh(shop + "down; " + shop + "up -d")
	j.Send([]*lab.Client{client}, lab.Call{Name: "db.service.consul", Port: 8080, Want: "shop-db"})
	j.Arrive([]*lab.Client{client})
}
