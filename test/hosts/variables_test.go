//go:build hosts

package hosts

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

const (
	runShop = "docker run -d --name shop -p 8080:8080 -l SERVICE_8080_NAME=shop --env-file /shared/shop.env " +
		"--entrypoint /webapp %s webapp -name shop 8080; berth wait shop"
	readAPI = `for path in catalog/service/shop health/service/shop agent/services agent/explain catalog/explain; do
		curl -fsS --unix-socket /var/lib/berth/cli.sock http://localhost/v1/$path; done; berth history; berth explain -verbose shop`
)

// shareVariables writes shop.env, which has 30 variables in Coolify's style.
func shareVariables(l *lab.Lab) (secret, harmless map[string]string) {
	r := testutil.Rand(l.T)
	random := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		return b
	}
	secret, harmless = map[string]string{}, map[string]string{}
	for _, app := range []string{"SHOP", "MAILER", "SEARCH"} {
		secret["SERVICE_HEX_64_"+app] = hex.EncodeToString(random(32))
		secret["SERVICE_REALBASE64_"+app] = base64.StdEncoding.EncodeToString(random(32))
		for _, kind := range []string{"BASE64_64", "PASSWORD", "KEY"} {
			secret["SERVICE_"+kind+"_"+app] = base64.RawURLEncoding.EncodeToString(random(48))
		}
		secret["SERVICE_WEBHOOK_URL_"+app] = "https://chat.example/services/" + hex.EncodeToString(random(6))
		harmless["SERVICE_URL_"+app] = "https://www." + strings.ToLower(app) + ".example"
		harmless["SERVICE_FQDN_"+app+"_8080"] = strings.ToLower(app) + ".example:8080"
		harmless["SERVICE_NAME_"+app] = strings.ToLower(app) + "-of-the-project"
		harmless["SERVICE_REGION_"+app] = strings.ToLower(app) + "-west"
	}
	var file []byte
	for _, variables := range []map[string]string{secret, harmless} {
		for _, name := range slices.Sorted(maps.Keys(variables)) {
			file = fmt.Appendf(file, "%s=%s\n", name, variables[name])
		}
	}
	testutil.NoError(l.T, os.WriteFile(filepath.Join(l.Shared, "shop.env"), file, 0o644))
	return secret, harmless
}

// valuesIn returns the names of the variables whose values the text has.
func valuesIn(text string, variables map[string]string) (names []string) {
	for name, value := range variables {
		if strings.Contains(text, value) {
			names = append(names, name)
		}
	}
	return names
}

func TestVariables_StayInTheirContainer(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2)
	server, client := hosts[0], hosts[1]
	all, harmless := shareVariables(l)
	maps.Copy(all, harmless)
	j := l.NewJudge(hosts...)

	j.CleanStep("programs with variables of their own")
	server.Sh(fmt.Sprintf(runShop, "-e SERVICE_ID=billing -e SERVICE_IP="+l.HostAddress(2)))
	client.Sh(`tar -C /shared -c webapp | docker import -c 'ENV PATH=/bin' -c 'ENV SERVICE_NAME=shop' - stranger
		docker run -d --name stranger -p 8080:8080 stranger /webapp -name stranger 8080
		docker run -d --name oracle -p 127.0.0.1:1521:8080 -e SERVICE_NAME=XEPDB1 webapp
		berth wait shop.service.consul`)
	client.Await("berth explain stranger | grep 'comes from the image' && berth explain oracle | grep loopback-only")
	j.Send(j.Clients, lab.Call{Name: "shop.service.consul", Port: 8080, Want: "shop"})
	j.Arrive(j.Clients)
	j.Quiet()
	j.Send(j.Clients)

	client.Await("grep -qa :shop:8080 /var/lib/berth/replica.snapshot*")
	const files = "find /var/lib/berth -type f -exec cat {} + | tr -cd '[:print:]'"
	for place, text := range map[string]string{
		"the API":            server.Sh(readAPI),
		"a snapshot":         server.Sh("berth snapshot save s.snap; tar xzOf s.snap | tr -cd '[:print:]'"),
		"the server's files": server.Sh(files),
		"the client's files": client.Sh(files),
		"the logs":           server.Sh("journalctl -u berth") + client.Sh("journalctl -u berth"),
	} {
		if leaked := valuesIn(text, all); len(leaked) > 0 || !strings.Contains(text, ":shop:8080") {
			t.Errorf("%s must have the instance, and no variable; it has %v", place, leaked)
		}
	}
	server.Sh("berth explain shop | grep 'passed over.*SERVICE_HEX_64_SHOP.*SERVICE_IP'")

	j.Step("what owners meet")
	client.Sh(`docker run -d --name repeated -p 8080 -e SERVICE_NAME=shop stranger /webapp 8080
		tar -C /shared -c webapp | docker import -c 'LABEL SERVICE_8080_NAME=live' - live
		docker run -d --name staging -p 8080 -l SERVICE_NAME=staging live /webapp 8080
		docker network create --internal closed
		docker run -d --name closed --network closed -p 8082:8080 -l SERVICE_8080_NAME=closed webapp
		docker run -d --name slow -p 8080 --health-cmd true --health-interval 5m -l SERVICE_NAME=slow -l SERVICE_CHECK_TCP=true webapp`)
	client.Await("berth explain repeated | grep :repeated:8080")
	client.Await("berth explain slow | grep 'interval of 5m.*CHECK_DOCKER_HEALTH=false'")
	j.DoctorSays(server, "SERVICE_8080_NAME overrides it")
	j.DoctorSays(server, "only in an internal network")
}

func TestVariables_AnUpgradeRemovesOnlySecrets(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.NewHost(1)
	l.BuildPackage()
	secret, harmless := shareVariables(l)
	h.Await("docker info")
	h.ImportImages()
	h.Sh("apt-get install -y " + l.BuildRelease(testrelease.Fifth) + "; berth init -yes")
	h.Sh(fmt.Sprintf(runShop, ""))
	testutil.Equal(t, len(valuesIn(h.Sh(readAPI), secret)), 15) // all but the passwords

	h.Sh(installPackage + "; berth init -yes")
	h.Await("(" + readAPI + ") >api && ! grep " + secret["SERVICE_HEX_64_SHOP"] + " api")
	api := h.Sh(readAPI)
	testutil.Equal(t, valuesIn(api, secret), []string(nil))
	testutil.Equal(t, len(valuesIn(api, harmless)), len(harmless))
	h.Sh("curl -fsS http://shop.service.consul:8080 | grep shop; berth explain shop | grep 'exported.*SERVICE_URL_SHOP'")
	h.Await(lab.Healthy)
}
