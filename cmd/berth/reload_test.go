package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// reloadFile is a configuration in which every reloadable value contains n, followed by extra.
func reloadFile(cert, key string, n int, extra string) string {
	level := []string{"WARN", "INFO"}[n-1]
	return fmt.Sprintf(`
log_level: %s
services: [{name: web, port: %d}]
checks: [{id: c%[2]d, name: c, ttl: 10m}]
dns_config: {static: {hosts: {printer.lan: [192.168.1.%[2]d]}}}
tls: {https: {cert_file: %s, key_file: %s}}
limits: {request_limits: {mode: enforcing, write_rate: %[2]d000}}
%[5]s
`, level, n, cert, key, extra)
}

// reloadState reads the values of reloadFile from each part of the agent.
func (a *liveAgent) reloadState(t *testing.T) string {
	ip, _, _ := net.SplitHostPort(a.addr)
	var services map[string]*berth.ServiceInstance
	testutil.NoError(t, a.client().Get(t.Context(), "/v1/agent/services", nil, &services))
	var checks map[string]*berth.Check
	testutil.NoError(t, a.client().Get(t.Context(), "/v1/agent/checks", nil, &checks))
	conn, err := tls.Dial("tcp", ip+":18501", &tls.Config{InsecureSkipVerify: true}) // only looks at the certificate
	testutil.NoError(t, err)
	defer conn.Close()
	r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", ip+":18600")
	}}
	addrs, err := r.LookupHost(t.Context(), "printer.lan")
	testutil.NoError(t, err)
	return fmt.Sprintln(services["web"].Port, checks["c1"] != nil, checks["c2"] != nil, conn.ConnectionState().PeerCertificates[0].Subject.CommonName,
		addrs, strings.Contains(a.log.String(), "level=INFO"))
}

// When one part refuses a new configuration, no other part changes.
func TestLive_ReloadIsAllOrNothing(t *testing.T) {
	ca := testutil.NewAuthority(t)
	cert1, key1 := ca.Issue(t, "one")
	cert2, key2 := ca.Issue(t, "two")
	dir := t.TempDir()
	file, junk := filepath.Join(dir, "berth.yaml"), filepath.Join(dir, "junk")
	write := func(name, text string) { testutil.NoError(t, os.WriteFile(name, []byte(text), 0o600)) }
	write(junk, "no certificate")
	write(file, reloadFile(cert1, key1, 1, ""))
	a := startLive(t, "-config-file", file, "-https-port", "18501", "-dns-port", "18600")
	before := a.reloadState(t)
	testutil.Equal(t, before, "1 true false one [192.168.1.1] false\n")
	for part, text := range map[string]string{ // that cannot be taken
		"tls.https":       reloadFile(junk, key2, 2, ""),
		"certificate out": strings.Replace(reloadFile("x", "y", 2, ""), "tls: {https: {cert_file: x, key_file: y}}", "", 1),
		"raft":            reloadFile(cert2, key2, 2, "raft_snapshot_interval: 1ms"),
		"dns":             strings.Replace(reloadFile(cert2, key2, 2, ""), "static: {", "static: {hosts_files: ["+junk+"/], ", 1),
		"service":         reloadFile(cert2, key2, 2, `service: {name: x, port: 3, meta: {"bad key": x}}`),
		"check":           reloadFile(cert2, key2, 2, `check: {id: serfHealth, name: x, ttl: 10s}`),
		"watch":           reloadFile(cert2, key2, 2, `watches: [{type: nothing, args: ["true"]}]`),
		"log level":       strings.Replace(reloadFile(cert2, key2, 2, ""), "INFO", "LOUD", 1),
	} {
		write(file, text)
		if r := a.run("reload"); r.status != 1 {
			t.Errorf("%s: reload: %+v", part, r)
		}
		if now := a.reloadState(t); now != before {
			t.Errorf("%s: %s has become %s", part, before, now)
		}
	}
	write(file, reloadFile(cert2, key2, 2, "bootstrap_expect: 1"))
	testutil.Equal(t, a.want("reload"), "Configuration reload triggered\n"+
		"Changed and in force: dns_config.static.hosts, limits.request_limits.write_rate, tls.https.cert_file, tls.https.key_file, services, checks, log_level\n"+
		"Changed, but needs a restart: bootstrap_expect\n")
	testutil.Equal(t, a.reloadState(t), "2 false true two [192.168.1.2] true\n")
}

// A certificate for a listener that was opened without one waits for a restart, however often the file is read.
func TestLive_ReloadOfANewCertificate(t *testing.T) {
	cert, key := testutil.NewAuthority(t).Issue(t, "one")
	file := filepath.Join(t.TempDir(), "berth.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("{}"), 0o600))
	a := startLive(t, "-config-file", file)
	testutil.NoError(t, os.WriteFile(file, []byte("tls: {https: {cert_file: "+cert+", key_file: "+key+"}}"), 0o600))
	for range 2 {
		testutil.Equal(t, a.want("reload"), "Configuration reload triggered\nChanged, but needs a restart: tls.https.cert_file, tls.https.key_file\n")
	}
}

// A signal to reload that comes while the agent starts does not end the agent, and is acted on after the start.
func TestReload_SignalDuringStart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "berth.yaml")
	testutil.NoError(t, syscall.Mkfifo(file, 0o600))
	child, ports := newChild(t, "agent", "-dev", "-docker", "off", "-config-file", file)
	child.Start()
	first, err := os.OpenFile(file, os.O_WRONLY, 0) // waits for the agent to read its configuration
	testutil.NoError(t, err)
	testutil.NoError(t, child.Cmd.Process.Signal(syscall.SIGHUP))
	testutil.NoError(t, os.Remove(file))
	testutil.NoError(t, os.WriteFile(file, []byte("service: {name: web, port: 2}"), 0o600))
	_, err = first.WriteString("service: {name: web, port: 1}")
	testutil.NoError(t, err)
	testutil.NoError(t, first.Close())
	agent := (&liveAgent{t: t, addr: fmt.Sprint("127.0.0.1:", ports.HTTP)}).client()
	testutil.Eventually(t, 20*time.Second, 20*time.Millisecond, func() error {
		services := map[string]berth.ServiceInstance{}
		err := agent.Get(t.Context(), "/v1/agent/services", nil, &services)
		if err == nil && services["web"].Port != 2 {
			err = fmt.Errorf("services: %v", services)
		}
		return err
	})
}

func TestLive_AutoReloadAppliesAChangedFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "berth.yaml")
	write := func(text string) { testutil.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	write("service: {name: web, port: 1}")
	a := startLive(t, "-config-file", file, "-auto-reload-config")
	port := func() int {
		services := map[string]berth.ServiceInstance{}
		testutil.NoError(t, a.client().Get(t.Context(), "/v1/agent/services", nil, &services))
		return services["web"].Port
	}
	testutil.Equal(t, port(), 1)
	write("service: {name: web, port: 2}")
	testutil.Eventually(t, 10*time.Second, 20*time.Millisecond, func() error {
		if n := port(); n != 2 {
			return fmt.Errorf("port %d", n)
		}
		return nil
	})
}
