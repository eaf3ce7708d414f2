package main

import (
	"net"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"berth/cmd/berth/internal/cli"
	"berth/internal/dropin/image"
	"berth/internal/testkit/testutil"
)

// In an image the command asks the agent's own port. test/hosts has it with a host's resolver.
func TestAddress(t *testing.T) {
	t.Parallel()
	testutil.Offline(t, func(t *testing.T) {
		address := func(args ...string) result {
			var stdout, stderr strings.Builder
			e := &cli.Env{Ctx: t.Context(), Stdout: &stdout, Stderr: &stderr, Image: new(image.Image)}
			status := runCommand(e, append([]string{"address"}, args...))
			return result{status: status, stdout: stdout.String(), stderr: stderr.String()}
		}
		failed := address("-env")
		failed.mustSay(t, 1, "sudo berth host install")
		testutil.Equal(t, failed.stdout, "")

		for _, c := range []struct{ kind, ip, want string }{{"A", "10.0.0.1", "10.0.0.1"}, {"AAAA", "fd00::1", "[fd00::1]"}} {
			record, err := dns.NewRR("ns.consul. 0 " + c.kind + " " + c.ip)
			testutil.NoError(t, err)
			socket, err := net.ListenPacket("udp", "127.0.0.1:8600")
			testutil.NoError(t, err)
			server := dns.Server{PacketConn: socket, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
				response := new(dns.Msg).SetReply(query)
				if response.Authoritative = true; query.Question[0].Qtype == record.Header().Rrtype {
					response.Answer = []dns.RR{record}
				}
				_ = w.WriteMsg(response)
			})}
			go func() { _ = server.ActivateAndServe() }()
			testutil.Equal(t, address().stdout, c.want+"\n")
			testutil.Equal(t, address("-env").stdout, "PRIVATE_IP="+c.want+"\n")
			address("-json").mustSay(t, 0, `"Address": "`+c.ip+`"`)
			testutil.NoError(t, server.Shutdown())
		}
	})
}
