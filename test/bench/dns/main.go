//go:build linux

// Command dns is the benchmark that bench.sh starts. "compare" runs it. It starts this program again
// as "noop", which sends each query back, and as "berth", which is dnsproxy with a catalog of so many
// instances, and the table of lookups on or off.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"berth/dnsproxy"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 2 && args[0] == "noop":
		err = noop(ctx, args[1])
	case len(args) == 4 && args[0] == "berth":
		err = serve(ctx, args[1], args[2], args[3])
	case len(args) > 0 && args[0] == "compare":
		err = compare(ctx, args[1:])
	default:
		fmt.Fprintln(os.Stderr, "usage: dns compare [options], dns noop ip:port, or dns berth ip:port instances on|off")
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(ctx context.Context, addr, instances, lookups string) error {
	n, err := strconv.Atoi(instances)
	if err != nil {
		return err
	}
	view, err := newCatalog(n)
	if err != nil {
		return err
	}
	s, err := dnsproxy.New(dnsproxy.Config{
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)), Addrs: []string{addr},
		View: view, Access: dnsproxy.AccessConfig{RRLPerSecond: -1}, NoLookups: lookups == lookupsOff,
	})
	if err != nil {
		return err
	}
	return s.Run(ctx)
}
