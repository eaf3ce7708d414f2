//go:build hosts

package hosts

import (
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestHostService has root on a client register a program that is no container.
func TestHostService(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2)
	j := l.NewJudge(hosts...)
	server, client := hosts[0], hosts[1]

	j.CleanStep("registered")
	client.KeepRunning("db", "/shared/webapp -name host-db 5432")
	client.Sh(`echo 'service: {name: db, port: 5432, check: {tcp: "127.0.0.1:5432", interval: 1s}}' >db.yaml
		berth services register db.yaml; berth wait db.service.consul`)
	server.Sh("berth wait db.service.consul")
	db := lab.Call{Name: "db.service.consul", Port: 5432, Want: "host-db"}
	j.Send(j.Clients, db)
	j.ArriveAt(j.Clients, l.HostAddress(2))

	j.Step("the agent restarts")
	client.Sh("systemctl restart berth")
	j.Arrive(j.Clients)
	j.Quiet()

	j.Step("the program stops")
	client.Sh("systemctl stop db")
	j.Fail(j.Clients, db, "db is down")
	j.Send(j.Clients)
	client.Sh("berth services deregister -id db")
	j.Quiet()
}

// TestOwnCertificate renews a client's certificate, whose expiry the server has reported.
func TestOwnCertificate(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2)
	server, client := hosts[0], hosts[1]
	a := testutil.NewAuthority(t)
	install := func(days int) {
		cert, key := a.IssueUntil(t, "api", time.Now().AddDate(0, 0, days))
		lab.Must(t, "cp", cert, key, l.Shared)
		client.Sh("install -o berth -m 600 /shared/api.pem /shared/api.key /etc/ssl")
	}
	install(10)
	client.Sh(`echo '{ports: {https: 8501}, tls: {https: {cert_file: /etc/ssl/api.pem, key_file: /etc/ssl/api.key}}}' \
		>/etc/berth/tls.yaml; systemctl restart berth`)
	server.Await("berth doctor | grep 'certificate of host-2 expires soon'")
	install(60)
	client.Sh("berth reload")
	server.Await(lab.Healthy)
}
