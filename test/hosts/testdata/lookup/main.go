// Lookup does with Go's resolver what ../lookup.c does.
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
)

func main() {
	resolver := &net.Resolver{PreferGo: true}
	for _, name := range os.Args[1:] {
		lookup := resolver.LookupHost
		if net.ParseIP(name) != nil {
			lookup = resolver.LookupAddr
		}
		found, err := lookup(context.Background(), name)
		if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound {
			found = []string{"not found"}
		} else if err != nil {
			found = []string{"failure"}
		}
		fmt.Printf("%s\t%s\n", name, strings.TrimSuffix(strings.Join(found, " "), "."))
	}
}
