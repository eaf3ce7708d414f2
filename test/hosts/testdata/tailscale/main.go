// Tailscale stands in for the DNS of tailscaled on a host without systemd-resolved, and for its CLI.
// It imitates the behaviour of net/dns and of `tailscale dns status` in github.com/tailscale/tailscale.
//
//	tailscale daemon [RESOLVER]    with RESOLVER, the tailnet overrides local DNS; with $EXIT_NODE too, an exit node does
//	tailscale set --accept-dns=false|true
//	tailscale dns status --json
//	tailscale status --json --peers=false
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/rpc"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const (
	socket  = "/run/tailscale/tailscaled.sock"
	tailnet = "tail1234.ts.net"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) > 1 && os.Args[1] == "daemon" {
		(&Daemon{override: os.Args[2:], exitNode: os.Getenv("EXIT_NODE") != ""}).run()
		return
	}
	client, err := rpc.Dial("unix", socket)
	must(err)
	var output string
	must(client.Call("Daemon.Command", strings.Join(os.Args[1:], " "), &output))
	fmt.Print(output)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (d *Daemon) run() {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	d.listen()
	d.mu.Lock()
	d.configure()
	d.mu.Unlock()
	must(rpc.Register(d))
	commands, err := net.Listen("unix", socket)
	must(err)
	must(os.Chmod(socket, 0o666)) // every user may read the status
	go rpc.Accept(commands)
	for tick := time.Tick(10 * time.Millisecond); ; {
		select {
		case <-tick:
			d.writeBack()
		case <-stop:
			d.mu.Lock()
			d.restore()
			return
		}
	}
}

// Command runs a command line of the CLI.
func (d *Daemon) Command(line string, output *string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	accepted := acceptsDNS()
	switch line {
	case "set --accept-dns=false":
		must(os.WriteFile(refusalFile, nil, 0o600))
	case "set --accept-dns=true", "set --accept-dns":
		must(os.RemoveAll(refusalFile))
	case "dns status --json":
		*output = d.status()
	case "status --json --peers=false":
		*output = `{"BackendState": "Running"}`
		if d.exitNode {
			*output = `{"BackendState": "Running", "ExitNodeStatus": {"ID": "n1", "Online": true}}`
		}
	default:
		return fmt.Errorf("the stand-in has no command %q", line)
	}
	if acceptsDNS() != accepted {
		d.configure()
	}
	return nil
}

func (d *Daemon) status() string {
	type object = map[string]any
	servers, search := baseConfig()
	status := object{
		"TailscaleDNS":   acceptsDNS(),
		"CurrentTailnet": object{"MagicDNSEnabled": true, "MagicDNSSuffix": tailnet, "SelfDNSName": "self." + tailnet + "."},
		"SplitDNSRoutes": object{"ts.net.": []object{{"Addr": "192.0.2.53"}}},
		"SearchDomains":  []string{tailnet},
		"ExtraRecords":   []object{{"Name": extraRecord, "Value": hosts[extraRecord]}},
		"SystemDNS":      object{"Nameservers": servers, "SearchDomains": search},
	}
	if len(d.override) > 0 && !d.exitNode {
		status["Resolvers"] = []object{{"Addr": d.override[0]}}
	}
	text, err := json.MarshalIndent(status, "", "  ")
	must(err)
	return string(text) + "\n"
}
