// Command dnswatch asks a DNS server for one name without a pause and prints each change of the
// answer with its time: how the demos show when a name moved.
//
//	dnswatch -server 127.0.0.1:8600 NAME
//
// A line is: the time, its nanoseconds since 1970, the addresses or "none". It ends on SIGINT or
// SIGTERM, with the number of questions and the largest number of addresses in one answer.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"
)

func main() {
	server := flag.String("server", "127.0.0.1:8600", "DNS server to ask")
	every := flag.Duration("every", 2*time.Millisecond, "pause between questions")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: dnswatch [-server ADDR] [-every DURATION] NAME")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if err := watch(ctx, *server, dns.Fqdn(flag.Arg(0)), *every); err != nil {
		fmt.Fprintln(os.Stderr, "dnswatch:", err)
		os.Exit(1)
	}
}

func watch(ctx context.Context, server, name string, every time.Duration) error {
	// One socket for all queries: Docker's proxy keeps a socket of its own for each source port, for 90 s.
	conn, err := dns.Dial("udp", server)
	if err != nil {
		return err
	}
	defer conn.Close()
	tick := time.NewTicker(every)
	defer tick.Stop()
	last, questions, most := "", 0, 0
	for ctx.Err() == nil {
		addrs, err := lookup(conn, name)
		now, answer := time.Now(), cmp.Or(strings.Join(addrs, ","), "none")
		if err != nil {
			answer = "error: " + err.Error()
		}
		questions, most = questions+1, max(most, len(addrs))
		if answer != last {
			fmt.Printf("%s %d %s\n", now.Format("15:04:05.000"), now.UnixNano(), answer)
			last = answer
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	fmt.Printf("questions: %d, at most %d addresses in an answer\n", questions, most)
	return nil
}

// lookup returns the sorted addresses of a name; none if it does not exist.
func lookup(conn *dns.Conn, name string) (addrs []string, err error) {
	r, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(name, dns.TypeA), conn)
	if err != nil {
		return nil, err
	}
	if r.Rcode != dns.RcodeSuccess && r.Rcode != dns.RcodeNameError {
		return nil, errors.New(dns.RcodeToString[r.Rcode])
	}
	for _, rr := range r.Answer {
		if a, ok := rr.(*dns.A); ok {
			addrs = append(addrs, a.A.String())
		}
	}
	slices.Sort(addrs)
	return addrs, nil
}
