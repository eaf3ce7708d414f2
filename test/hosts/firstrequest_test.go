//go:build hosts

package hosts

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// The events are later than the agent waits for a container, so that waiting for the event does not pass.
const delayEvents = `systemd-run -u slowengine -p Group=docker -p UMask=0007 /shared/slowengine \
		-listen /run/slow.sock -engine /var/run/docker.sock -delay 3s -hold /run/hold -mute /run/mute
	echo 'registrator: {docker: "unix:///run/slow.sock"}' >/etc/berth/engine.yaml`

// catchUp returns when the agent has read the events so far, which it has when it lists a container that started after them.
const catchUp = `catchUp() {
		mark=mark-$(date +%s%N)
		docker run -d --name $mark -p 8080 -l SERVICE_NAME=$mark berth-webapp 8080; berth wait $mark.service.consul
		docker rm -f $mark
	} >log 2>&1
	`

// firstClients defines the clients. Each sends one request as its first act, and prints one line. That of alsoInApp is in
// app and in another network. Docker gives the default route to the first name in the alphabet, so the query comes from there.
// replace starts each new-N as soon as its old-N is gone. The events wait meanwhile, because a busy machine
// needs over 3 s for that.
const firstClients = catchUp + `get='berth-webapp -timeout 20s -get http://web.service.consul'
	client() { docker run "$@" $get:8080 || true; }
	alsoInApp() {
		id=$(docker create "$@" $get:8080); docker network connect app $id
		docker start -a $id || true; docker rm $id >/dev/null
	}
	network() { docker network "$@" >/dev/null; }
	replace() {
		catchUp; touch /run/mute
		for i; do docker rm -f old-$i >log; docker start -a new-$i || true; done
		rm /run/mute
	}
	`

// firstRequests have 100 clients in all.
var firstRequests = []struct {
	name    string
	clients int
	script  string
}{
	{"one after the other", 6, `for i in $(seq 3); do client --network app; client --rm --network app; done`},
	{"the default bridge", 4, `for i in $(seq 4); do client; done`},
	{"ten at once", 30, `for round in 1 2 3; do for i in $(seq 10); do client --network app & done; wait; done`},
	{"a new network", 10, `for i in $(seq 10); do network create a-new-$i; alsoInApp --network a-new-$i; done`},
	{"a network that is created again", 10, `for i in $(seq 10); do
			network create --subnet 10.99.3.0/24 a-again; alsoInApp --network a-again; network rm a-again
		done`},
	{"a bridge with the user's name", 5, `for i in $(seq 5); do client --network named; done`},
	{"a new bridge with the user's name", 5, `for i in $(seq 5); do
			network create -o com.docker.network.bridge.name=office$i a-named-$i; alsoInApp --network a-named-$i
		done`},
	{"an address whose last container was not in app", 10, `for i in $(seq 10 19); do
			docker run -d --name old-$i --network a-side --ip 10.99.2.$i -p 8080 berth-webapp 8080
			docker create --name new-$i --network a-side --ip 10.99.2.$i $get:8080; docker network connect app new-$i
		done >log
		replace $(seq 10 19)`},
	// A container outside app needs the host's address and the published port.
	{"an address whose last container was in app", 10, `port=$(docker port web 8080 | sed -n '1s/.*://p')
		for i in $(seq 20 29); do
			docker run -d --name old-$i --network a-side --ip 10.99.2.$i -p 8080 berth-webapp 8080; docker network connect app old-$i
			docker create --name new-$i --network a-side --ip 10.99.2.$i $get:$port
		done >log
		replace $(seq 20 29)`},
	{"compose up", 5, `cd a-job; docker compose up -d --scale job=5 job 2>log
		for id in $(docker compose ps -aq); do docker wait $id >/dev/null; docker logs $id; done; docker compose down 2>log`},
	{"compose run", 5, `cd a-job; for i in $(seq 5); do docker compose run --rm -T job 2>log || true; done`},
}

const firstRequestProject = `mkdir a-job; cat >a-job/compose.yaml <<'END'
services:
  job:
    image: berth-webapp
    command: -timeout 20s -get http://web.service.consul:8080
    networks: [default, app]
networks:
  app: {external: true}
END`

// timedLookup prints the milliseconds that each lookup takes, and its first address.
const timedLookup = `cat >/shared/timed <<'END'
for name; do
	began=$(date +%s%N); set -- $(getent ahostsv4 $name.)
	echo $((($(date +%s%N) - began) / 1000000)) ${1:-none}
done
END`

// TestFirstRequest has containers call a service in their network before Docker has announced their start.
func TestFirstRequest(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	other := l.NewHost(2)
	h := l.Cluster(1, exampleImage, firstRequestProject, timedLookup)[0]
	lab.Must(t, "go", "build", "-o", l.Shared, "./test/hosts/testdata/slowengine")
	h.Sh(delayEvents)
	h.Await("test -S /run/slow.sock")
	h.Sh(`docker network create --subnet 10.99.0.0/24 app; docker network create --subnet 10.99.2.0/24 a-side
		docker network create --subnet 10.99.1.0/24 -o com.docker.network.bridge.name=office named
		docker create --name web --network app --ip 10.99.0.200 -p 8080 -l SERVICE_NAME=web berth-webapp -name web 8080
		docker network connect named web; docker network connect bridge web; docker start web
		docker run -d -p 8081:8081 -l SERVICE_NAME=fixed berth-webapp 8081
		systemctl restart berth; berth wait web.service.consul; berth wait fixed.service.consul`)
	h.Await("journalctl -u slowengine | grep 'delaying a stream'")
	h.Sh(`id=$(docker create --network a-side -v /usr:/usr:ro glibc ip route); docker network connect app $id
		docker start -a $id | grep 'default via 10.99.2.1'`)

	sent, arrived := 0, 0
	for _, c := range firstRequests {
		out := h.Sh(firstClients + c.script)
		got := len(slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool { return line != "web" }))
		if got != c.clients {
			t.Errorf("%s: %d of %d requests arrive:\n%s", c.name, got, c.clients, out)
		}
		sent, arrived = sent+c.clients, arrived+got
	}
	t.Logf("%d of %d requests arrive", arrived, sent)
	testutil.Equal(t, sent, 100)

	t.Log("a network namespace that is no container, like a step of docker build")
	h.Sh(`bridge=br-$(docker network inspect -f '{{printf "%.12s" .Id}}' app)
		mkdir -p /etc/netns/step; docker run --rm -v /usr:/usr:ro glibc cat /etc/resolv.conf >/etc/netns/step/resolv.conf
		ip netns add step; ip link add step type veth peer eth0 netns step; ip link set step master $bridge up
		ip -n step address add 10.99.0.250/24 dev eth0; ip -n step link set eth0 up; ip -n step route add default via 10.99.0.1`)
	for range 2 { // the second response follows from what the first search has found
		testutil.Equal(t, h.Sh("ip netns exec step "+addressOf("web.service.consul")), h.IP)
	}

	t.Log("a step of BuildKit, which the network lists like a container")
	h.Sh(`mkdir build; port=$(docker port web 8080 | sed -n '1s/.*://p')
		printf 'FROM berth-webapp\nRUN ["/webapp", "-timeout", "1s", "-get", "http://web.service.consul:%s"]' $port >build/Dockerfile`)
	if h.DockerMajor() < 23 { // later clients need the plugin buildx, which the hosts lack
		h.Await("DOCKER_BUILDKIT=1 docker build --no-cache build") // each try would time out if it had to wait
	}

	t.Log("an engine that does not respond")
	other.Sh("echo nameserver " + h.IP + " >/etc/resolv.conf")
	lookUpWhileHeld(t, h, other)
	h.Await(lab.Healthy)
}

// lookUpWhileHeld checks who waits for an engine that hangs. The agent waits for 1.5 s, and would do so in each round,
// because each has a new container. So only the fastest round counts, which a busy machine hardly changes.
func lookUpWhileHeld(t *testing.T, h, other *lab.Host) {
	const timed, inNewClient = "sh /shared/timed ", "docker run --rm --network app -v /usr:/usr:ro -v /shared:/shared:ro glibc "
	lookups := []struct {
		name, script, want string
		on                 *lab.Host
		limit              time.Duration
	}{
		{"a new client's forwarded name", inNewClient + timed + "example.com", "192.0.2.80", h, time.Second},
		{"a published port, from the default bridge", strings.Replace(inNewClient, "app", "bridge", 1) + timed + "fixed.service.consul",
			h.IP, h, time.Second},
		{"the host's lookup", timed + "web.service.consul", h.IP, h, time.Second},
		{"another host's lookup", timed + "web.service.consul", h.IP, other, time.Second},
		{"a new client's catalog name", inNewClient + timed + "web.service.consul", "10.99.0.200", h, 3500 * time.Millisecond},
	}
	took := map[string][]time.Duration{}
	for range 3 {
		h.Await("berth status | grep 'Docker *connected'")
		h.Sh("touch /run/hold")
		for _, c := range lookups {
			var ms time.Duration
			var address string
			_, err := fmt.Sscan(c.on.Sh(c.script), &ms, &address)
			testutil.NoError(t, err)
			if address != c.want {
				t.Errorf("%s gives %s, want %s", c.name, address, c.want)
			}
			took[c.name] = append(took[c.name], ms*time.Millisecond)
		}
		h.Sh(catchUp + "rm /run/hold; catchUp")
	}
	for _, c := range lookups {
		t.Log(c.name, "takes", took[c.name])
		if slices.Min(took[c.name]) > c.limit {
			t.Errorf("%s always takes more than %v", c.name, c.limit)
		}
	}
}
