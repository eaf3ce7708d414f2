//go:build hosts

package hosts

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

var otherCaddy = flag.String("caddy", "", "for TestGatewayHTTPS: run this Caddy binary in place of the image's")

const (
	shopURL  = "https://shop.apps.example.com"
	legoPair = "/etc/lego/certificates/_.apps.example.com"

	// startPebble runs a certificate authority and a DNS provider on the host's loopback.
	startPebble = `
		echo '{"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
			"certificate": "/shared/pebble.crt", "privateKey": "/shared/pebble.key"}}' >pebble.json
		systemd-run /shared/pebble-challtestsrv -dns01 127.0.0.1:8053 -management 127.0.0.1:8055 -http01= -https01= -tlsalpn01=
		systemd-run -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 /shared/pebble -config /root/pebble.json -dnsserver 127.0.0.1:8053
		printf '%s\n' '#!/bin/sh' 'curl -fsS -d "{\"host\": \"$2\", \"value\": \"$3\"}" http://127.0.0.1:8055/set-txt' >provider
		chmod +x provider`
)

// withPebble gives the manual's line for lego the authority and the provider of startPebble.
var withPebble = strings.NewReplacer(
	" lego ", " LEGO_CA_CERTIFICATES=/shared/pebble.crt EXEC_PATH=/root/provider /shared/lego --server https://localhost:14000/dir ",
	"--dns digitalocean", "--dns exec --dns.disable-cp")

// TestGatewayHTTPS follows the manual with lego and pebble, and breaks and renews the certificate under requests.
func TestGatewayHTTPS(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	// This is not in fetch.sh, whose packages for hosts CI fetches too.
	lab.Must(t, "sh", "-ec", "scripts/test/debroot.sh --fetch build/debroot/acme lego pebble; cp build/debroot/acme/usr/bin/* "+l.Shared)
	lab.Must(t, "go", "build", "-o", l.Shared+"/load", "./test/load")
	shareCertificate(l, "pebble", "localhost", time.Hour)
	shareCertificate(l, "other", "*.apps.example.com.au", time.Hour)
	shareCertificate(l, "expired", "*.apps.example.com", -time.Hour)
	hosts := l.Cluster(2, exampleImage)
	caller, gateway := hosts[0], hosts[1]
	l.GiveImage("caddy", "caddy:2", gateway)
	if *otherCaddy != "" {
		lab.Must(t, "cp", *otherCaddy, l.Shared+"/caddy")
		gateway.Sh("id=$(docker create caddy:2); docker cp /shared/caddy $id:/usr/bin/; docker commit $id caddy:2; docker rm $id")
	}
	page := l.ReadTutorial("docs/proxies.md#the-gateway-with-https")
	page.Run("berth domain add", caller)
	caller.Sh("docker run -d -p 8080 -l SERVICE_NAME=shop -l SERVICE_TAGS=gateway berth-webapp -name shop 8080; berth wait shop")

	// Without https.yaml, port 443 may be another program's.
	gateway.Sh(`docker run -d --name holder -p 443:8080 berth-webapp 8080; cp -r /usr/share/doc/berth/compose/gateway .; cd gateway
		GATEWAY_DOMAIN=apps.example.com PRIVATE_IP=` + gateway.IP + " docker compose up -d; docker rm -f holder")
	caller.Await("curl -fsS http://shop.apps.example.com | grep -x shop")
	caller.Sh("berth resolve berth-gateway.service.consul SRV | grep ' 1 80 '")

	gateway.Sh(startPebble)
	gateway.Await("curl -fsS --cacert /shared/pebble.crt -o /shared/root.pem https://localhost:15000/roots/0")
	lego := withPebble.Replace(page.Script("lego --path"))
	gateway.Sh(lego)
	page.Run("COMPOSE_FILE", gateway)
	caller.Env = append(caller.Env, "CURL_CA_BUNDLE=/shared/root.pem")
	page.Look("curl", caller)
	testutil.Equal(t, caller.Sh("docker run --rm -v /usr:/usr:ro -v /shared:/shared -e CURL_CA_BUNDLE glibc curl -sS "+shopURL), "shop")
	testutil.Equal(t, caller.Sh("curl -sS -w '%{http_code} %{redirect_url}' 'http://shop.apps.example.com/a?b'"), "308 "+shopURL+"/a?b")
	caller.Await(`[ "$(berth resolve berth-gateway.service.consul SRV | awk '$3 == "SRV" {print $6}')" = 443 ]`)
	for host, status := range map[string]string{
		"gateway.shop.apps.example.com": "404", "shop.apps-example.com": "404", "consul.apps.example.com": "503",
	} {
		testutil.Equal(t, caller.Sh("curl -sS -o /dev/null -w '%{http_code}' -H 'Host: "+host+"' "+shopURL), status)
	}
	caller.Sh("berth explain " + shopURL + " | grep -x 'URL: *" + shopURL + "'")
	l.RequireCalm(hosts...)

	renewUnderLoad(l, caller, gateway, strings.TrimSuffix(lego, "run")+"renew --days 9999 --no-random-sleep")

	gateway.Sh("cp " + legoPair + ".key good.key; : >" + legoPair + ".key; cd gateway; docker compose restart")
	page.Look("curl", caller)

	gateway.Sh(`mkdir -p -m 700 /etc/letsencrypt/archive /etc/letsencrypt/live/apps.example.com
		cp good.key /etc/letsencrypt/archive/privkey1.pem; cp ` + legoPair + `.crt /etc/letsencrypt/archive/fullchain1.pem
		for name in privkey fullchain; do ln -s ../../archive/${name}1.pem /etc/letsencrypt/live/apps.example.com/$name.pem; done`)
	const start = " timeout 60 docker compose run --rm -T caddy"
	gateway.Refuses("cd gateway; GATEWAY_CERTS=/root/good.key"+start, "name its directory")
	gateway.Refuses("cd gateway; GATEWAY_DOMAIN='*.apps.example.com'"+start, "without a wildcard")
	gateway.Refuses("cd gateway; GATEWAY_CERTS=/etc/lego"+start, "has none of _.apps.example.com.crt")
	gateway.Refuses("cd gateway; GATEWAY_CERTS=/etc/letsencrypt/live/apps.example.com"+start, "for certbot /etc/letsencrypt")
	gateway.Sh("cd gateway; GATEWAY_CERTS=/etc/letsencrypt docker compose up -d")
	page.Look("curl", caller)
}

// renewUnderLoad spoils lego's files in several ways and then renews them, while old and new connections carry requests.
func renewUnderLoad(l *lab.Lab, caller, gateway *lab.Host, renew string) {
	const serial = "curl -fsS -w '%{certs}' " + shopURL + " | grep -m 1 '^Serial'"
	first := caller.Sh(serial)
	caller.Sh("systemd-run -u load -E SSL_CERT_FILE=/shared/root.pem sh -c 'exec /shared/load -rate 50 -post " + shopURL + " >/root/load.log 2>&1'")
	caller.Sh("systemd-run -u fresh -E CURL_CA_BUNDLE sh -c 'while sleep 0.05; do curl -fsS " + shopURL + "; done >/root/fresh.log 2>&1'")
	caller.Await("grep sent load.log")
	const restore = "cp saved/* /etc/lego/certificates; p=" + legoPair + "; "
	gateway.Sh("cp -r /etc/lego/certificates saved")
	for _, c := range []struct{ spoil, logged string }{
		{"truncate -s -200 $p.crt", "is incomplete"},
		{"rm $p.key", "has no key"},
		{"cp /shared/other.key $p.key", "are not a pair"},
		{"cp /shared/other.key $p.key; cp /shared/other.crt $p.crt", "is not for *.apps.example.com"},
		{"cp /shared/expired.key $p.key; cp /shared/expired.crt $p.crt", "has expired"},
	} {
		gateway.Sh(restore + c.spoil)
		gateway.Await("docker logs berth-gateway-caddy-1 2>&1 | grep ^gateway: | tail -n 1 | grep -F '" + c.logged + "'")
		testutil.Equal(l.T, caller.Sh(serial), first)
	}
	gateway.Sh(restore + renew)
	caller.Await(fmt.Sprintf("%s | grep -vF '%s'", serial, first))
	summary := caller.Sh("systemctl stop load fresh; grep -E '^(failed|requests)' load.log")
	l.T.Log(summary, "\n", gateway.Sh("docker logs berth-gateway-caddy-1 2>&1 | grep ^gateway:"))
	if !regexp.MustCompile(`requests sent \d{3,}, failed 0,`).MatchString(summary) {
		l.T.Error("requests were lost")
	}
	testutil.Equal(l.T, caller.Sh("sort -u fresh.log"), "shop")
}

// shareCertificate writes a self-signed FILE.crt and its FILE.key into the shared directory.
func shareCertificate(l *lab.Lab, file, name string, left time.Duration) {
	shareAgedCertificate(l, file, name, 2*time.Hour, left) // one with an hour left is not yet in the last tenth of its life
}

func shareAgedCertificate(l *lab.Lab, file, name string, age, left time.Duration) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testutil.NoError(l.T, err)
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: time.Now().Add(-age), NotAfter: time.Now().Add(left)}
	template.Subject.CommonName = name
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	testutil.NoError(l.T, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	testutil.NoError(l.T, err)
	for suffix, block := range map[string]*pem.Block{".crt": {Type: "CERTIFICATE", Bytes: cert}, ".key": {Type: "PRIVATE KEY", Bytes: private}} {
		testutil.NoError(l.T, os.WriteFile(l.Shared+"/"+file+suffix, pem.EncodeToMemory(block), 0o600))
	}
}
