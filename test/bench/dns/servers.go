//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"

	api "berth/internal/client"
	"berth/test/bench/internal/benchkit"
)

// server is a running contestant.
type server struct {
	name string
	port int
	api  *api.Client // of a berth agent
	cmd  *exec.Cmd
}

// start runs a server in a session of its own, as systemd and Docker do: the kernel then shares the
// CPUs between server and client in another way. It returns when the server responds.
func (b *bench) start(ctx context.Context, s *server, program string, args ...string) error {
	s.cmd = exec.Command(program, args...)
	s.cmd.Stderr = os.Stderr
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := s.cmd.Start(); err != nil {
		return err
	}
	b.started = append(b.started, s)
	return retry(ctx, s.name, func() error {
		_, err := b.ask(s, "svc0.service.consul.")
		return err
	})
}

func (s *server) stop() {
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
}

func retry(ctx context.Context, what string, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := benchkit.Poll(ctx, 50*time.Millisecond, try); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

func (b *bench) addr(port int) string { return fmt.Sprintf("%s:%d", b.serverIP, port) }

func (b *bench) ask(s *server, name string) (*dns.Msg, error) {
	return dns.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), b.addr(s.port))
}

// eachInstance calls f for the instances that all servers have.
func eachInstance(f func(service, node, ip string)) {
	for s := range services {
		for n := range 3 {
			f(fmt.Sprint("svc", s), fmt.Sprint("node-", n), fmt.Sprint("10.0.0.", n+1))
		}
	}
}

func (b *bench) startDnsmasq(ctx context.Context, s *server) error {
	me, err := user.Current()
	if err != nil {
		return err
	}
	var conf strings.Builder
	fmt.Fprintf(&conf, "listen-address=%s\nport=%d\nserver=127.0.0.1#%d\nuser=%s\n",
		b.serverIP, s.port, b.port, me.Username)
	conf.WriteString("bind-interfaces\nno-resolv\nno-hosts\nlocal=/consul/\ncache-size=10000\ndns-forward-max=1000\n")
	eachInstance(func(service, node, ip string) {
		fmt.Fprintf(&conf, "host-record=%s.service.consul,%s.node.dc1.consul,%s\n", service, node, ip)
		if service == "svc0" { // dnsmasq searches all SRV records for each query
			fmt.Fprintf(&conf, "srv-host=_svc0._tcp.service.consul,%s.node.dc1.consul,8000\n", node)
		}
	})
	path := filepath.Join(b.dir, "dnsmasq.conf")
	if err := os.WriteFile(path, []byte(conf.String()), 0o600); err != nil {
		return err
	}
	return b.start(ctx, s, "dnsmasq", "--keep-in-foreground", "--pid-file", "--conf-file="+path)
}

// unboundConf has as many threads as berth has readers, and neither validation nor recursion.
const unboundConf = `forward-zone:
	name: "."
	forward-addr: 127.0.0.1@%d
server:
	interface: %s@%d
	num-threads: %d
	access-control: %s/24 allow
	module-config: "iterator"
	do-not-query-localhost: no
	do-ip6: no
	incoming-num-tcp: 100
	msg-cache-size: 16m
	rrset-cache-size: 32m
	username: ""
	chroot: ""
	directory: ""
	pidfile: ""
	use-syslog: no
	logfile: "/dev/null"
	verbosity: 0
	local-zone: "consul." static
	local-data: "consul. 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"
`

func (b *bench) startUnbound(ctx context.Context, s *server) error {
	var conf strings.Builder
	threads := max(1, min(runtime.NumCPU()/2, 4))
	fmt.Fprintf(&conf, unboundConf, b.port, b.serverIP, s.port, threads, b.clientIP)
	eachInstance(func(service, node, ip string) {
		fmt.Fprintf(&conf, "\tlocal-data: \"%s.service.consul. 0 A %s\"\n", service, ip)
		fmt.Fprintf(&conf, "\tlocal-data: \"_%s._tcp.service.consul. 0 SRV 1 1 8000 %s.node.dc1.consul.\"\n", service, node)
	})
	path := filepath.Join(b.dir, "unbound.conf")
	if err := os.WriteFile(path, []byte(conf.String()), 0o600); err != nil {
		return err
	}
	return b.start(ctx, s, "unbound", "-d", "-c", path)
}

// startAgent runs a durable single server, which uses the four ports after that for DNS too. Its
// rate limit counts each response, but is too high to hold one back: the peers have none.
func (b *bench) startAgent(ctx context.Context, s *server, binary string, more ...string) error {
	s.api = benchkit.Client("127.0.0.1:" + strconv.Itoa(s.port+1))
	args := []string{"agent", "-server", "-bootstrap-expect=1", "-node=bench",
		"-bind=127.0.0.1", "-log-level=error", "-data-dir=" + filepath.Join(b.dir, s.name),
		fmt.Sprintf("-recursor=127.0.0.1:%d", b.port),
		fmt.Sprintf("-config=ports: {dns: %d, http: %d, server: %d, serf_lan: %d, serf_wan: %d}",
			s.port, s.port+1, s.port+2, s.port+3, s.port+4),
		fmt.Sprintf("-config=addresses: {dns: %s}", b.serverIP),
		"-config=dns_config: {rate_limit: 10000000}", "-config=registrator: {enabled: false}"}
	err := b.start(ctx, s, binary, append(args, more...)...)
	eachInstance(func(service, node, ip string) {
		if err == nil {
			err = retry(ctx, s.name, func() error { return s.register(service, node, ip, 8000) })
		}
	})
	return err
}

// cpu is the CPU time of the server so far, with its children that have ended: dnsmasq forks for
// each TCP connection.
func (s *server) cpu() time.Duration {
	return benchkit.ThreadsCPU(s.cmd.Process.Pid) + benchkit.ChildrenCPU(s.cmd.Process.Pid)
}
