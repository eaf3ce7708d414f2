//go:build releases

package releases

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// labelCases has the labels of one container each.
var labelCases = []string{
	"NAME=one,two TAGS=a,b\\,c,$SERVICE_NAME META_team=x colour=red",
	"80_NAME=scoped 80_tcp_TAGS=tcp 70-90_WEIGHT=7 ID=own-id",
	"WEIGHT=3 WEIGHT_WARNING=2 TTL=9s ENABLE_TAG_OVERRIDE=true HOSTS=shop.example.lan",
	"IGNORE=true",
	"IP=192.0.2.5 PORT=81",
	"ADDRESS=host PORTS=80 ADDRESS_FAMILY=ipv4",
	"ADDRESS_MODE=internal NETWORK=bridge",
	"INTERNAL=true PORTLESS=true FORCE_REGISTER=true",
	"DRAIN=3s DEREGISTER=never DEREGISTER_ON_STOP=false",
	"CHECK_HTTP=/up CHECK_HTTP_METHOD=HEAD CHECK_INTERVAL=7s CHECK_TIMEOUT=3s " +
		`CHECK_HEADER={"A":["b"]} CHECK_DISABLE_REDIRECTS=true CHECK_NAME=n CHECK_NOTES=m`,
	"CHECK_HTTPS=/up CHECK_HTTPS_METHOD=HEAD CHECK_TLS_SKIP_VERIFY=true CHECK_TLS_SERVER_NAME=x",
	"CHECK_TCP=true CHECK_DEREGISTER_AFTER=1h CHECK_SUCCESS_BEFORE_PASSING=2 " +
		"CHECK_FAILURES_BEFORE_WARNING=2 CHECK_FAILURES_BEFORE_CRITICAL=3",
	"CHECK_UDP=true CHECK_DOCKER_HEALTH=false",
	"CHECK_GRPC=true CHECK_GRPC_USE_TLS=true",
	"CHECK_TTL=1h CHECK_INITIAL_STATUS=warning",
	"CHECK_TTL=1h CHECK_TTL_FROM=docker",
	"CHECK_DOCKER=true", "CHECK_DOCKER_SCRIPT=true", "CHECK_CMD=true", "CHECK_SCRIPT=true",
}

// labelCasesSince020 have keys that are in the tables of docs/reference/labels.md since 0.2.0.
var labelCasesSince020 = []string{
	"ONEOFF=true DNS_HOLD=false",
	"CHECK_HTTP=/up CHECK_HTTP_METHOD=POST CHECK_BODY=ping",
	"CHECK_SCRIPT=true CHECK_SHELL=/bin/bash",
	"CHECK_DOCKER_SCRIPT=true CHECK_DOCKER_SHELL=/bin/bash",
}

// labelCasesSince030 have the keys that 0.3.0 added to those tables.
var labelCasesSince030 = []string{"PROTOCOL=https DNS_BACKUP=true DNS_PREFER=host DNS_LIMIT=2"}

// The same containers give the same definitions. docker.json has all their fields, which no
// endpoint shows.
func TestLabels(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		page := r.referencePage(t, "labels.md")
		all, options := labelCases, "registrator: {allow_script_checks: true}"
		if strings.Contains(page, "`ONEOFF`") {
			all = slices.Concat(labelCases, labelCasesSince020)
			options = "registrator: {allow_script_checks: true, allow_check_methods: true}"
		}
		if strings.Contains(page, "`DNS_BACKUP") {
			all = slices.Concat(all, labelCasesSince030)
		}
		cases := " " + strings.Join(all, " ")
		for _, row := range matches("^\\| (`[^|]*)\\|", page) {
			for _, key := range matches("`([A-Z_]+)[`=]", row[1]) {
				if !strings.Contains(cases, " "+key[1]+"=") {
					t.Errorf("labelCases lacks %s", key[1])
				}
			}
		}
		a := newServer(t, r, "enable_local_script_checks: true", options)
		engine := a.attachEngine()
		for i, labels := range all {
			if !strings.Contains(page, "`HOSTS`") { // it was metadata before it became a key
				labels, _, _ = strings.Cut(labels, " HOSTS=")
			}
			c := container(t, fmt.Sprint("case", i), strings.Fields(labels)...)
			if c.Labels["SERVICE_CHECK_UDP"] != "" {
				binding := enginetest.Binding{HostIP: "0.0.0.0", HostPort: silentUDPPort(t)}
				c.Exposed, c.Ports = nil, map[string][]enginetest.Binding{"80/udp": {binding}}
			}
			engine.Run(c)
		}
		definitions := func(binary string) facts {
			a.start(binary)
			defer a.reset()
			var saved struct{ Containers map[string]any }
			eventually(t, func() error {
				b, _ := os.ReadFile(a.dir + "/data/docker.json")
				err := json.Unmarshal(b, &saved)
				if n := len(saved.Containers); n != len(all)-1 { // one is ignored
					return fmt.Errorf("%d containers are registered: %v", n, err)
				}
				return nil
			})
			f := facts{}
			f.addValues("", saved.Containers)
			f.drop(`\.Held\[`)             // The agent adds these whenever it next looks at the host's addresses.
			return f.drop(`\.StayOnHost `) // now every check of a container is confined
		}
		want := definitions(r.binary)
		atLeast(t, "values", len(want), 200)
		testutil.NoError(t, want.keptIn(definitions(candidate)))
	})
}
