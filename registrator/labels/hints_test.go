package labels

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestHints_MisspeltKeys(t *testing.T) {
	for line, want := range map[string]string{
		"label SERVICE_8O80_NAME=web":         "SERVICE_8080_NAME",
		"env SERVICE_8O80_NAME=web":           "SERVICE_8080_NAME",
		"label SERVICE_8080_NMAE=web":         "SERVICE_8080_NAME",
		"env SERVICE_8080_NMAE=web":           "SERVICE_8080_NAME",
		"env SERVICE_NMAE=web":                "SERVICE_NAME",
		"label SERVICE_53_UDP_NAEM=dns":       "SERVICE_53_UDP_NAME",
		"label SERVICES_NAME=web":             "SERVICE_NAME",
		"label SERIVCE_8080_TAGS=blue":        "SERVICE_8080_TAGS",
		"env SERVICES_8080_NAME=web":          "SERVICE_8080_NAME",
		"label service_name=web":              "SERVICE_NAME",
		"label service_80_check_http=/":       "SERVICE_80_CHECK_HTTP",
		"label SERVICE_TAG=blue":              "SERVICE_TAGS",
		"label SERVICE_IGNORED=true":          "SERVICE_IGNORE",
		"label SERVICE_ADRESS=10.0.0.1":       "SERVICE_ADDRESS",
		"label SERVICE_CHECK_HTPP=/health":    "SERVICE_CHECK_HTTP",
		"label SERVICE_80_CHEK_INTERVAL=5s":   "SERVICE_80_CHECK_INTERVAL",
		"label SERVICE_CHECK_INTERVALL=5s":    "SERVICE_CHECK_INTERVAL",
		"label SERVICE_DEREGISTER_ON_STP=yes": "SERVICE_DEREGISTER_ON_STOP",
	} {
		kind, rest, _ := strings.Cut(line, " ")
		name, _, _ := strings.Cut(rest, "=")
		testutil.Equal(t, testReader(t, nil).read(parse(t, line)).Hints, []string{kind + " " + name + ": did you mean " + want + "?"})
	}
}

// Metadata of services, variables of programs, and labels of other tools are no mistakes.
func TestHints_NoFalseAlarms(t *testing.T) {
	labels := `VERSION REGION ZONE OWNER TEAM ENV ENVIRONMENT STAGE TIER ROLE TYPE KIND GROUP CLUSTER SHARD PRIORITY PROTOCOL PROTO SCHEME PATH HOST HOSTNAME
		DOMAIN URL URI USER USERNAME UNAME GAME FRAME TITLE LABEL STATE STATUS COLOR HEIGHT WIDTH INTERVAL EXTERNAL PUBLIC PRIVATE TLS SSL HTTP HTTPS IDS UID GID PID VIP
		ZIP SPORT SORT POST PART RAIN TRAIN BRAIN ID2 NAME2 PORT2 TAGS2 PORT_NAME NAME_PREFIX TAG_PREFIX DB_NAME LOG_LEVEL LOG_PORT METRICS_PORT METRICS_PATH
		TRAEFIK_ENABLE HAPROXY_WEIGHT O2_NAME L2_NAME S3_NAME 80_PATH 80_VERSION 8080_GAME META_NMAE
		CHECK_2_HTTP 80_CHECK_9_INTERVAL 7000-7010_NAME 80_TCP_NAME 80_udp_Tags name Tags`
	others := `SERVER_NAME DEVICE_NAME DEVICE_ID VERSION_NAME SERVICENAME SERVICE service.name service-name com.docker.compose.service
		my_service_name SERVICE_ACCOUNT_NAME SERVICE_ _SERVICE_NAME services_version Service_Owner services_tag`
	variables := `SERVICE_TAG SERVICE_NAMES SERVICE_WEIGHTS SERVICE_IPS SERVICE_PORT SERVICE_PORTS SERVICE_HOST SERVICES_NAME SERVICES_PORT service_name service_port
		SERVICE_PORT_8080_TCP SERVICE_PORT_8080_TCP_ADDR SERVICE_8080_PORT SERVICE_SERVICE_HOST SERVICE_NETWORKS SERVICE_INTERNALS`
	var lines []string
	for _, k := range strings.Fields(labels) {
		lines = append(lines, "label SERVICE_"+k+"=x", "env SERVICE_"+k+"=x")
	}
	for _, k := range strings.Fields(others) {
		lines = append(lines, "label "+k+"=x", "env "+k+"=x")
	}
	for _, k := range strings.Fields(variables) {
		lines = append(lines, "env "+k+"=x")
	}
	for _, line := range append(lines, "label SERVICE_NAME=web\nlabel service_name=shop", "label SERVICE_80_NAME=web\nlabel service_name=shop",
		"label SERVICE_TAGS=blue\nlabel SERVICE_TAG=1.2") {
		if h := testReader(t, nil).read(parse(t, line)).Hints; len(h) > 0 {
			t.Errorf("%s: %q", line, h)
		}
	}
}

func TestHints_ChangedName(t *testing.T) {
	for name, want := range map[string][]string{
		"my_shop.web": {`the service "my_shop.web" is registered as my-shop-web, because a name in DNS has only letters, digits and hyphens, 63 at most`},
		"Web":         nil, // upper and lower case are the same in DNS and in the catalog
	} {
		r := testReader(t, nil).read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_NAME="+name))
		testutil.Equal(t, r.Hints, want)
		testutil.Equal(t, len(r.Dropped), 0)
	}
}

// addMisspeltLabels adds thousands of keys that are close to a known one.
func addMisspeltLabels(labels map[string]string) {
	for i := range 50_000 {
		labels["SERVICE_check_failures_before_warnin"+strings.Repeat("g", i%40)+strings.Repeat("x", i/40%60)+string(rune('a'+i%26))] = ""
	}
}

func TestHints_HostileLabels(t *testing.T) {
	c := parse(t, "")
	addMisspeltLabels(c.Labels)
	if r := testReader(t, nil).read(c); len(r.Hints) > maxHints {
		t.Errorf("%d hints", len(r.Hints))
	}
}

func BenchmarkHints_HostileLabels(b *testing.B) {
	c, reader := parse(b, ""), testReader(b, nil)
	addMisspeltLabels(c.Labels)
	for b.Loop() {
		reader.read(c)
	}
}
