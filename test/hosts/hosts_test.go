//go:build hosts

// Package hosts takes hosts, each with systemd, the package and an engine, through the commands of
// the tutorials and through failures, under lookups and requests.
package hosts

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/problems/notify"
	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

var clients = flag.Bool("clients", false, "join host-2 and host-3 as clients")

// receiver takes the notifications about crashes.
type receiver struct {
	url    string
	mu     sync.Mutex
	events []string
}

func newReceiver(t *testing.T, ip string) *receiver {
	listener, err := net.Listen("tcp", ip+":0")
	testutil.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	r := &receiver{url: "http://" + listener.Addr().String()}
	go http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		var e notify.Event
		// Whether the failed start of db outlasts notify.delay depends on the machine's speed.
		if json.NewDecoder(req.Body).Decode(&e) == nil && e.Problem.ExitCode != nil && e.Problem.Container != "db" {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.events = append(r.events, fmt.Sprint(e.Event, " ", e.Problem.Container, " ", *e.Problem.ExitCode))
		}
	}))
	return r
}

func (r *receiver) await(t *testing.T, want ...string) {
	t.Helper()
	testutil.Eventually(t, lab.Patience, 100*time.Millisecond, func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.Equal(r.events, want) {
			return fmt.Errorf("notifications %q, want %q", r.events, want)
		}
		return nil
	})
}

func TestThreeHosts(t *testing.T) {
	const oldVersion, newVersion = "0.2.0~a", "0.2.0~b"
	l := lab.New(t)
	doc := l.ReadTutorial("docs/cluster.md#three-hosts")
	doc.Dir = "/root/shop"
	h1, h2, h3, h4 := l.NewHost(1), l.NewHost(2), l.NewHost(3), l.NewHost(4)
	all, backends := []*lab.Host{h1, h2, h3}, []*lab.Host{h2, h3}
	for version, command := range map[string]string{oldVersion: doc.Script("make deb"), newVersion: "make deb"} {
		lab.Must(t, "sh", "-c", command+" VERSION="+version+" DIST="+l.Shared+" GZIP_LEVEL=0")
	}
	l.BuildWebapp()
	l.ShareCompose()
	tr, hooks := newTraffic(l), newReceiver(t, l.Address(1))
	install := func(h *lab.Host, version string) {
		h.Sh(lab.InstallCompose + "; cp /shared/berth_" + version + "_*.deb /shared/berth-webapp.tar .")
		doc.Run("apt-get install", h)
	}
	// whole waits until the datacenter can take the next failure.
	whole := func() {
		h1.Await(lab.Healthy)
		h1.Await("berth wait -timeout 5s -count 2 web.service.consul")
		if !*clients {
			h1.Await("berth operator autopilot state | grep 'Failure Tolerance: *1'")
		}
		tr.settle()
	}
	for _, h := range all {
		h.Await("docker info")
		h.ImportImages()
		tr.lookUpOnHost(h, "upstream", "example.com")
	}
	tr.lookUpInContainer(h1, "upstream", "example.com") // so host-1 has a past
	const process = "docker inspect -f '{{.State.Pid}} {{.State.StartedAt}}' lookups-upstream"
	undisturbed := h1.Sh(process)
	tr.settle()
	defer tr.judge(t)

	tr.begin("install")
	for _, h := range all {
		install(h, oldVersion)
	}

	tr.begin("init")
	printed := doc.RunOnTerminal("berth init -yes", h1)
	doc.Token = l.JoinToken(printed)

	for _, printed := range []string{printed, h1.Sh("berth init -yes"), h1.Sh("berth host install -yes")} {
		lacks(t, printed, "One step is left", "restart docker")
		if strings.Count(printed, "when you restart them: lookups-upstream") != 1 {
			t.Fatalf("want one line that names the running container:\n%s", printed)
		}
	}

	h1.Sh("berth operator autopilot set-config -server-stabilization-time 1s") // to save the test 20 s

	tr.begin("two joins")
	for _, h := range backends {
		if *clients {
			h.Sh(strings.Replace(doc.Script("berth init -join"), " -server", "", 1))
		} else {
			lacks(t, doc.RunOnTerminal("berth init -join", h), "before-init")
		}
		h.Sh("berth status | grep 'Docker *connected'")
		tr.lookUpInContainer(h, "upstream", "example.com")
	}
	for _, h := range all {
		h.Sh("echo 'notify: {webhook: " + hooks.url + ", delay: 1s}' >/etc/berth/notify.yaml")
		if h == h1 || !*clients {
			h.Sh("echo 'backup: {directory: /var/backups/berth, interval: 2s}' >/etc/berth/backup.yaml")
		}
		h.Sh("berth reload")
	}

	tr.begin("deploy")
	doc.Run("compose.yaml", backends...)
	doc.Run("compose up", backends...)
	for _, block := range []string{"berth members", "berth instances", "berth status"} {
		if *clients { // the page shows three servers
			h1.Await(doc.Script(block))
		} else {
			doc.Look(block, h1)
		}
	}
	doc.Run("curl", h1)
	doc.Run("docker run", h1)
	doc.RunOnTerminal("berth explain", h1)
	followReadme(l, h2, h1)
	h3.Sh("docker run -d --name pay -p 8082:8080 -l SERVICE_8080_NAME=pay -l SERVICE_8080_CHECK_HTTP=/health webapp; berth wait pay")
	for _, h := range all {
		h.Sh("berth wait pay.service.consul")
		for _, lookUp := range []func(*lab.Host, string, ...string){tr.lookUpOnHost, tr.lookUpInContainer} {
			lookUp(h, "web", "web.service.consul", "web")
			lookUp(h, "pay", "pay.service.consul") // which has one instance
		}
	}
	startHAProxy(t, h1)
	tr.request("http://" + h1.IP + ":8080/")
	whole()

	tr.begin("redeploy")
	redeployWhileCalling(l, doc, h1, backends)

	tr.begin("without a drain")
	for _, h := range backends {
		h.Sh("cd shop; docker compose up -d --force-recreate; berth wait web")
	}
	whole()
	l.RequireCalm(all...)

	tr.begin("upgrade")
	for _, h := range all {
		h.Sh("apt-get install -y /shared/berth_" + newVersion + "_*.deb")
		h.Await("berth health")
		if h == h1 {
			h2.Await("berth doctor | grep 'several versions'")
		}
	}
	h1.Await(fmt.Sprintf("[ $(berth members | grep -c %s) = 3 ]", newVersion))
	whole()

	tr.begin("kill -9")
	for _, h := range all {
		h.Sh(`kill -9 "$(systemctl show -p MainPID --value berth)"`)
		h.Await("[ $(systemctl show -p NRestarts --value berth) = 1 ] && berth health")
		whole()
	}

	tr.begin("reboot")
	h2.Sh("mkdir /run/data; docker run -d --name db --restart always --mount type=bind,src=/run/data,dst=/data " +
		"-p 8083:8080 -l SERVICE_8080_NAME=db webapp")
	h2.Reboot() // which empties /run
	h1.Await("berth doctor | grep -A3 'Container db failed to start on host-2' | grep /run/data")
	h2.Sh("docker rm db")
	whole()

	tr.begin("crash")
	tr.stopLookups("pay", all...)
	_, _ = http.Post("http://"+h3.IP+":8082/crash", "", nil) // it ends without a response
	h2.Await("berth doctor | grep -A3 'Container pay crashed on host-3' | grep 'exited with code 1'")
	hooks.await(t, "opened pay 1")
	h3.Sh("docker start pay; berth wait pay")
	hooks.await(t, "opened pay 1", "closed pay 1")
	whole()

	tr.begin("restore")
	h1.Sh("berth kv put colour blue; sleep 1; touch written")
	h1.Await("find /var/backups/berth -name '*.snap' -newer written | grep .")
	h1.Sh("rm /etc/berth/backup.yaml; berth reload; berth kv put colour red")
	h1.Sh(`berth snapshot restore "$(ls -t /var/backups/berth/*.snap | head -n 1)"`)
	testutil.Equal(t, h1.Sh("berth kv get colour"), "blue")
	whole()

	tr.begin("API")
	useAPIFromContainer(l, h1)

	tr.begin("second datacenter")
	install(h4, newVersion)
	addDatacenter(l, doc, h1, h4, backends)
	testutil.Equal(t, h1.Sh(process), undisturbed)
}

// startHAProxy runs Debian's service with the recipe's configuration.
func startHAProxy(t *testing.T, h *lab.Host) {
	recipe, err := os.ReadFile(filepath.Join(lab.Root, "compose/haproxy/haproxy.cfg"))
	testutil.NoError(t, err)
	config := strings.ReplaceAll(string(recipe), "10.21.1.53", "127.0.0.1")
	h.Sh("cat >/etc/haproxy/haproxy.cfg <<'END'\n" + config + "END\nsystemctl start haproxy")
	testutil.Eventually(t, lab.Patience, 100*time.Millisecond, func() error {
		resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + h.IP + ":8080/")
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				err = fmt.Errorf("HAProxy responds with %s", resp.Status)
			}
		}
		return err
	})
}
