package secrets

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestLikely_Secrets(t *testing.T) {
	for variable := range strings.FieldsSeq(`PASSWORD_DB=x HEX_32_COOKIE=x REALBASE64_APP=x BASE64_64_APP=x
		COOKIE=3f786850e387550fdab836ed7e6dc881de23001b SEED=7c9e6679-7425-40de-944b-e07fc1f90ae7 SEED=a3f9c2e17b4d8065
		VERSION=Zk3vQ9xT2mLw8RbN5cYh KEY_OPENAI=oa-Zk3vQ9xT2mLw8RbN5cYh APP=base64:Zk3vQ9x/T2mLw8R+bN5cYh==
		ACCOUNT_JSON={"type":"service_account","private_key":"x"} ADMIN=$2y$10$Zk3vQ9xT2.mLw8RbN5cYh
		WEBHOOK_URL_SLACK=https://chat.example/services/T0/B0/x ALERTS=https://hooks.example/services/T0/B0/x
		ALERTS=https://chat.example/api/webhooks/1/x ERRORS=https://abc@sentry.example/1 FEED=https://a.example/f?k=v
		DB=scott/tiger@db:1521/XE DB=jdbc:oracle:thin:scott/tiger@//db:1521/XE WIFI_PSK=x
		DB=postgres://app:x@db/app DB=jdbc:sqlserver://db;k=v PING=https://up.example/push/a8Kd2Lq7Zx`) {
		if name, value, _ := strings.Cut("SERVICE_"+variable, "="); !Likely(name, value) {
			t.Errorf("%s passes", variable)
		}
	}
}

func TestLikely_HarmlessMetadata(t *testing.T) {
	const sha1 = "3f786850e387550fdab836ed7e6dc881de23001b"
	variables := strings.Fields(`VERSION=v1.2.3-rc1+build5 VERSION=1.0.0-SNAPSHOT-20261231.035622-17 REGION=ap-southeast-2b
		NODE=k8s-prod-eu1-v2-node3b BUILT=2026-12-31T03:56:22Z BUILT=20261231T035622Z BUILT=1798689382000000
		CLASS=com.example.OrderProcessingServiceV2 CLASS=HttpRequestHandler CLASS=AbstractSingletonProxyFactoryBean
		TEAM=internationalization TEAM=Rechnungsverarbeitung TEAM=PLATFORM_INFRASTRUCTURE OWNER=platform-team@example.com
		URL_SHOP=https://shop.example.com:8443 DOCS=https://wiki.example.com/teams/Shop/runbook-v2#restart
		REPO=https://git.example.com/MyOrg/MyProject.git REPO=git@git.example.com:org/shop.git DB=postgres://db:5432/shop
		REPO=ssh://git@git.example.com/shop.git ACTION=org/checkout@v4 ROUTE=^/api/v[0-9]+/.*$ MAIL=ops+shop@example.com
		PATH=/api/v1/healthz/readiness KEY_PREFIX=shop HEX_COLOR=#ff8800 PEER=2001:db8:85a3::8a2e:370:7334
		LIMITS={"cpu":2,"memory":"512Mi"} OPTS=-XX:+UseG1GC PLATFORM=x86_64-unknown-linux-gnu NOTE=Bücherverwaltungssystem
		COMMIT=` + sha1 + ` GIT_SHA=` + sha1 + ` IMAGE=shop:` + sha1 + ` BASE=shop:1@sha256:` + sha1 + sha1[:24])
	for _, variable := range append(variables, "NOTE=Is it up? Ask the team, 24x7.") {
		if name, value, _ := strings.Cut("SERVICE_"+variable, "="); Likely(name, value) {
			t.Errorf("%s is withheld", variable)
		}
	}
}

func TestLikely_GeneratedValues(t *testing.T) {
	const digits, small, capitals = "0123456789", "abcdefghijklmnopqrstuvwxyz", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	const base62, draws = digits + small + capitals, 2000
	r := testutil.Rand(t)
	for _, kind := range []struct {
		alphabet        string
		length, mayPass int
	}{
		{digits + "abcdef", 20, 0}, {base62, 64, 0}, {base62, 32, 5}, {base62, 16, 45}, {base62 + "+/", 43, 3},
		{base62 + "-_", 22, 30}, {base62 + "!#%&*+?^~", 32, 25}, {digits + small, 32, 30}, {capitals + "234567", 32, 70},
		{digits + small + "!@#$%^&*(-_=+)", 50, 50}, // as Django's keys
	} {
		passed := 0
		for range draws {
			value := make([]byte, kind.length)
			for i := range value {
				value[i] = kind.alphabet[r.IntN(len(kind.alphabet))]
			}
			if !Likely("SERVICE_X", string(value)) {
				passed++
			}
		}
		if t.Logf("%d characters of %s: %d of %d pass", kind.length, kind.alphabet, passed, draws); passed > kind.mayPass {
			t.Errorf("at most %d may", kind.mayPass)
		}
	}
}

func FuzzLikely(f *testing.F) {
	f.Add("SERVICE_COMMIT", "https://a.example/Bücher")
	f.Fuzz(func(t *testing.T, name, text string) {
		if !Likely(name, text+" Zk3vQ9xT2mLw8RbN5cYh "+text) {
			t.Error("the text around a generated value hides it")
		}
	})
}
