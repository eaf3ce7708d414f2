package labels

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestAdvise(t *testing.T) {
	for name, x := range map[string]struct {
		report            berth.ContainerReport
		reason, title, do string
	}{
		"a reason of its own": {berth.ContainerReport{Name: "/mailer", Reason: ReasonFlapping},
			ReasonFlapping, "The container restarts again and again", "docker logs --tail 50 mailer"},
		"no name": {berth.ContainerReport{Container: "0123456789abcdef", Reason: ReasonNotRunning},
			ReasonNotRunning, "The container does not run", "docker start 0123456789ab"},
		"no port is registered": {berth.ContainerReport{Ports: []berth.PortReport{{Port: "53/udp", Reason: reasonNotPublished}}},
			reasonNotPublished, "The port is not published", "docker run -p ${PRIVATE_IP:?}:53:53/udp ..."},
		"another port has no name": {berth.ContainerReport{Ports: []berth.PortReport{
			{Reason: reasonExplicit}, {Reason: ReasonHandover}, {Reason: reasonNotPublished}}},
			ReasonHandover, "The container waits for its service ID", ""},
		"one port is registered": {berth.ContainerReport{Ports: []berth.PortReport{{Port: "80/tcp"}, {Port: "81/tcp", Reason: reasonNotPublished}}}, "", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			Advise(&x.report)
			Advise(&x.report) // the agent completes what the registrator reports
			testutil.Equal(t, [3]string{x.report.Reason, x.report.Title, x.report.Try}, [3]string{x.reason, x.title, x.do})
			if n := len(x.report.Ports); n > 0 {
				testutil.Equal(t, x.report.Ports[n-1].Title, "The port is not published")
			}
		})
	}
}

// A container that its author or the operator leaves out is no fault, whatever else is missing.
func TestReason_OnPurpose(t *testing.T) {
	explicit := testReader(t, func(o *Options) { o.Explicit = true })
	plain := testReader(t, nil)
	for _, x := range []struct {
		reader *fixture
		text   string
		want   string
	}{
		{plain, "expose 80/tcp\nlabel SERVICE_IGNORE=true", reasonIgnored},
		{plain, "label SERVICE_IGNORE=true", reasonIgnored},
		{plain, "net none\nlabel SERVICE_IGNORE=true\nlabel SERVICE_PORTLESS=true", reasonIgnored},
		{explicit, "expose 80/tcp", reasonExplicit},
		{explicit, "", reasonExplicit},
	} {
		r := x.reader.read(parse(t, x.text))
		testutil.Equal(t, len(r.Instances), 0)
		testutil.Equal(t, r.Reason, x.want)
		testutil.Equal(t, advices[r.Reason].OnPurpose, true)
	}
}

// Docker publishes no ports of a container in the host's network, so its author has to name them.
func TestReason_HostNetwork(t *testing.T) {
	for _, text := range []string{"net host", "net host\nexpose 80/tcp\nexpose 443/tcp"} {
		r := testReader(t, nil).read(parse(t, text))
		if r.Reason != reasonNoPorts || !strings.Contains(r.Detail, "name the ports by SERVICE_PORTS") {
			t.Errorf("%q: %s: %s", text, r.Reason, r.Detail)
		}
	}
}

func TestAdvise_NamesTheServiceOfATask(t *testing.T) {
	const id = ".u0a35w4aqnzsj7s1gzk75lc3z"
	for name, want := range map[string]string{"st_dl.1" + id: "st_dl", "all" + id + id: "all", "a.1.b": "a.1.b"} {
		r := berth.ContainerReport{Name: name, Reason: reasonExplicit}
		if Advise(&r); r.Try != "SERVICE_NAME="+want {
			t.Errorf("%s: got %q", name, r.Try)
		}
	}
}
