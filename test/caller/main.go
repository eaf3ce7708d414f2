// Command caller is the client of lab.Judge. It keeps sending requests by name, through each resolver that programs use,
// and logs which container responded.
//
//	caller DIRECTORY CLIENT
//
// It reads the names from DIRECTORY/CLIENT.calls before each round, and appends to DIRECTORY/CLIENT.requests.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/test/caller/call"
)

const (
	pause   = 300 * time.Millisecond // between rounds
	timeout = 5 * time.Second        // of a lookup, and of a request
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: caller DIRECTORY CLIENT")
	}
	dir, base := os.Args[1], filepath.Join(os.Args[1], os.Args[2])
	out, err := os.OpenFile(base+".requests", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	for ; ; time.Sleep(pause) {
		began := time.Now() // before the names are read, so that no request counts for a later step than its name
		var calls []call.Call
		if text, err := os.ReadFile(base + ".calls"); err == nil {
			if err := json.Unmarshal(text, &calls); err != nil {
				log.Fatal(err)
			}
		}
		var round sync.WaitGroup
		for _, c := range calls {
			for _, via := range c.Resolvers() {
				round.Go(func() {
					for _, r := range send(dir, c, via) {
						r.At, r.Ended = began, time.Now()
						line, _ := json.Marshal(r) // strings and a time cannot fail
						if _, err := out.Write(append(line, '\n')); err != nil {
							log.Fatal(err)
						}
					}
				})
			}
		}
		round.Wait()
	}
}

// send makes a request to every address of a name, so that no wrong one hides behind the order of the records.
func send(dir string, c call.Call, via string) (sent []call.Request) {
	addresses, err := resolve(dir, c, via)
	if err != nil {
		return []call.Request{{Call: c, Via: via, Error: "lookup: " + err.Error(), Nameservers: nameservers()}}
	}
	for _, address := range addresses {
		r := call.Request{Call: c, Via: via, Address: address}
		if r.Identity, err = get(address, c.Name); err != nil {
			r.Error = err.Error()
		}
		sent = append(sent, r)
	}
	return sent
}

func nameservers() int {
	text, _ := os.ReadFile("/etc/resolv.conf") // a missing file names none
	return strings.Count("\n"+string(text), "\nnameserver")
}

// resolve returns the addresses of a name, each with its port.
func resolve(dir string, c call.Call, via string) (addresses []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if via == call.SRV {
		return resolveSRV(ctx, c.Name)
	}
	lookup := exec.CommandContext(ctx, "/usr/bin/getent", "ahostsv4", c.Name)
	if via == call.Musl {
		lookup = exec.CommandContext(ctx, filepath.Join(dir, "musl-lookup"), c.Name)
	}
	out, err := lookup.Output()
	for line := range strings.Lines(string(out)) {
		addresses = append(addresses, net.JoinHostPort(strings.Fields(line)[0], fmt.Sprint(c.Port)))
	}
	return slices.Compact(addresses), err
}

func resolveSRV(ctx context.Context, name string) (addresses []string, err error) {
	_, records, err := net.DefaultResolver.LookupSRV(ctx, "", "", name)
	for _, r := range records {
		ips, failure := net.DefaultResolver.LookupHost(ctx, r.Target)
		err = errors.Join(err, failure)
		for _, ip := range ips {
			addresses = append(addresses, net.JoinHostPort(ip, fmt.Sprint(r.Port)))
		}
	}
	return addresses, err
}

// Each request has a connection of its own, as after a new lookup.
var client = &http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}

// get sends the name in the Host header, by which a proxy routes.
func get(address, name string) (identity string, err error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+address+"/", http.NoBody)
	if err != nil {
		return "", err
	}
	req.Host = name
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 200))
	if resp.StatusCode >= http.StatusInternalServerError { // a proxy has reached no container
		return "", errors.New(resp.Status)
	}
	return strings.TrimSpace(string(body)), err
}
