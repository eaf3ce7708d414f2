//go:build hosts

package hosts

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestScreens breaks services on a client in everyday ways. The notification and the first screen of `berth explain` must
// each have the host, the cause and the next command.
func TestScreens(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, exampleImage)
	server, a := hosts[0], hosts[1]
	server.Sh(`cat >/etc/berth/notify.yaml <<'END'
notify:
  delay: 1s
  command: [sh, -c, 'echo $NOTIFICATION_TITLE $NOTIFICATION_TEXT >>/var/lib/berth/sent']
END
berth reload`)
	thaw := func() { _, _ = a.Try("docker unpause nap-1") } // a host with a frozen process cannot be killed
	t.Cleanup(thaw)
	says := func(where, text string, want ...string) {
		t.Helper()
		t.Logf("%s:\n%s", where, text)
		for _, part := range append(want, a.Name) {
			if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
				t.Errorf("%s lacks %q", where, part)
			}
		}
	}
	check := func(service, cause, command string, from ...*lab.Host) {
		t.Helper()
		sent := fmt.Sprintf("grep -w %s /var/lib/berth/sent | grep -F %q", service, cause)
		server.Await(sent)
		says("the notification about "+service, server.Sh(sent+" | head -n 1"), cause, command)
		for _, h := range from {
			screen := h.Sh("NO_COLOR=1 script -qc 'stty cols 100 rows 24; berth explain " + service + "' /dev/null </dev/null")
			says("berth explain "+service+" on "+h.Name, screen, cause, command)
			if lines := strings.Count(screen, "\n") + 1; lines > 14 {
				t.Errorf("berth explain %s has %d lines", service, lines)
			}
		}
	}
	for n, c := range []struct{ service, run, then, cause, command string }{
		{"nap", "-p $P:8080 $NAME berth-webapp 8080", "berth wait nap-1; docker pause nap-1", "paused", "docker unpause nap-1"},
		{"crash", "-p $P:8080 $NAME berth-webapp 8080", "berth wait crash-1; until curl -s localhost:$P; do sleep 0.1; done; curl -XPOST localhost:$P/crash || true",
			"exited with code 1", "docker logs crash-1"},
		{"loop", "--restart always -p $P:8080 $NAME berth-webapp -no-such-flag", "", "exited with code 2", "docker logs loop-1"},
		{"deaf", "-p $P:8080 $NAME -l SERVICE_8080_CHECK_HTTP=/health berth-webapp 9090", "", "/health", "docker logs deaf-1"},
		{"sick", "-p $P:8080 $NAME -v /usr:/usr:ro -v /bin:/bin:ro --health-cmd 'echo no database; false' --health-interval 1s glibc sleep 1h", "",
			"no database", "docker logs sick-1"},
		{"typo", "-p $P:8080 -l SERVICE_8080_NAEM=typo berth-webapp 8080", "", "did you mean SERVICE_8080_NAME?", "docker compose up -d"},
		{"local", "-p 127.0.0.1:$P:8080 $NAME berth-webapp 8080", "", "published on this host only", "docker run -p"},
		{"closed", "$NAME berth-webapp 8080", "", "is not published", "docker run -p"},
	} {
		a.Sh(fmt.Sprintf("P=%d NAME='-l SERVICE_8080_NAME=%s'; docker run -d --name %[2]s-1 %s; %s", 8000+n, c.service, c.run, c.then))
		check(c.service, c.cause, c.command, server, a)
	}

	// A program that starts fails its check too, so `berth wait` tells of that only after a minute.
	a.Await("berth wait -timeout 2s deaf 2>&1 | grep 'still waiting.*docker logs deaf-1'")

	// The group docker gets the causes, and its success stays that of DNS. Other users get neither more nor less.
	const inGroup = "setpriv --reuid nobody --regid nogroup --groups docker "
	says("the wait of the group docker", a.Refuses(inGroup+"berth wait -timeout 3s typo"), "still waiting", "did you mean SERVICE_8080_NAME?")
	lacks(t, a.Refuses(inGroup+`berth wait -timeout 0 "$(docker ps --no-trunc -qf name=typo-1)"`, "did you mean SERVICE_8080_NAME?"), "token")
	lacks(t, a.Refuses(asNobody+"berth wait -timeout 2s typo", "ACLs hide the checks"), "SERVICE_8080_NAME")
	a.Sh("docker run -d --name fine-1 -p 8101:8080 -l SERVICE_NAME=fine berth-webapp 8080")
	testutil.Equal(t, a.Sh(inGroup+"berth wait fine"), a.Sh(asNobody+"berth wait fine"))
	a.Sh(inGroup + `berth wait "$(docker ps --no-trunc -qf name=fine-1)"`)

	a.Sh(inGroup + `berth wait -timeout 12s deaf >said 2>&1 & sleep 1; systemctl stop berth; sleep 1; systemctl start berth
		wait; tail -n 2 said | grep /health`)

	a.Sh("docker run -d --name shop-x-1 -p 8102:8080 -l SERVICE_NAME=lax -l SERVICE_CHEK_HTTP=/health berth-webapp 8080")
	check("shop-x-1", "did you mean SERVICE_CHECK_HTTP?", "docker compose up -d")
	says("berth explain lax", server.Sh("NO_COLOR=1 script -qc 'stty cols 100; berth explain lax' /dev/null </dev/null"), "did you mean")

	a.Sh("docker run -d --name far-1 -p 8100:8080 -l SERVICE_NAME=far berth-webapp 8080; berth wait far-1")
	server.Sh("berth wait far")
	thaw()
	a.PowerOff()
	check("far", "does not answer", "berth remove "+a.Name, server)
}
