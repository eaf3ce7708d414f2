//go:build e2e

package e2e

import (
	"regexp"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRecover_NamesLostDevices(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	hosts := packagedHosts(t, 4)
	first, second, client, spare := hosts[0], hosts[1], hosts[2], hosts[3]
	const (
		register = "berth services register -name nas -address 10.9.0.7 -port 5000 -hosts nas.lan -tag 'a b'"
		empty    = "find /var/lib/berth -mindepth 1 -delete"
		doctor   = "berth doctor || true"
	)
	command := regexp.QuoteMeta("`" + register + "`")
	first.initCluster("")
	first.register("web")
	first.sh(register)
	backup := first.saveBackup()

	t.Log("the only server")
	first.sh("systemctl stop berth.service; " + empty)
	t.Log(first.says("berth recover -yes "+backup, "a has lost the registration of nas.*"+command))
	first.sh("systemctl restart berth.service")
	first.await(doctor, "(?s)a has lost the registration of nas.*"+command)
	t.Log(first.sh(doctor))
	first.sh(register)
	first.awaitQuiet()

	t.Log("another server, and a client")
	join := first.initCluster("")
	second.sh(join + " -server; " + register)
	spare.sh(join + " -server")
	client.sh(join + "; " + register)
	second.sh("systemctl stop berth.service; " + empty + "; " + join + " -server")
	client.sh(`kill -9 "$(cat /run/berth.pid)"; ` + empty + "; " + join)
	first.await(doctor, "b has lost the registration of nas")
	first.await(doctor, "c has lost the registration of nas")
	second.sh(register)
	first.await("berth doctor | grep -c 'has lost the registration'", "^1")
	client.says(`berth doctor -dismiss "$(berth doctor | grep -o 'service-lost-[0-9a-f]*')"`, "Dismissed: c has lost")
	first.awaitQuiet()

	t.Log("a host with another name")
	backup = first.saveBackup()
	for _, server := range []*machine{first, second, spare} {
		server.lose()
	}
	t.Log(client.says("berth recover -yes "+backup, "(?s)If a is gone for good.*"+command+".*If b is gone for good"))
}
