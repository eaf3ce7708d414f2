// Command webapp is the small web server that the demo, the stacks and the tests run in
// containers: it answers every request with its name, and stops gracefully.
//
//	webapp [-name NAME] [-drain DURATION] [-abrupt] [-health FILE] [-away URL] [-delay DURATION] PORT...
//	webapp -check URL      exit 0 when URL answers 200: for HEALTHCHECK
//	webapp -get URL        the same, and print the response
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	host, _ := os.Hostname()
	name := flag.String("name", host, "what to answer")
	drain := flag.Duration("drain", 0, "go on serving this long after SIGTERM")
	abrupt := flag.Bool("abrupt", false, "exit at once at SIGTERM, even during a request")
	check := flag.String("check", "", "ask this URL and exit")
	get := flag.String("get", "", "print the response of this URL and exit")
	health := flag.String("health", "", "answer 503 on /health while this file exists")
	away := flag.String("away", "", "where /away redirects to")
	delay := flag.Duration("delay", 0, "listen only after this long")
	timeout := flag.Duration("timeout", 2*time.Second, "for -check and -get")
	flag.Parse()
	if *check != "" {
		os.Exit(ask(*check, *timeout, io.Discard))
	}
	if *get != "" {
		os.Exit(ask(*get, *timeout, os.Stdout))
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT)
	defer stop()
	mux := http.NewServeMux()
	mux.HandleFunc("/health", func(w http.ResponseWriter, _ *http.Request) {
		if _, err := os.Stat(*health); *health != "" && err == nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintln(w, "health of", *name)
	})
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "webapp_up 1") })
	mux.HandleFunc("/away", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, *away, http.StatusFound) })
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, *name) })
	mux.HandleFunc("POST /crash", func(http.ResponseWriter, *http.Request) { os.Exit(1) })
	time.Sleep(*delay)
	var servers []*http.Server
	for _, port := range flag.Args() {
		s := &http.Server{Addr: ":" + port, Handler: mux}
		servers = append(servers, s)
		go func() {
			if err := s.ListenAndServe(); err != http.ErrServerClosed {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
		}()
	}
	<-ctx.Done()
	if *abrupt {
		return
	}
	time.Sleep(*drain)
	end, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, s := range servers {
		_ = s.Shutdown(end)
	}
}

func ask(url string, timeout time.Duration, body io.Writer) int {
	client := http.Client{Timeout: timeout}
	r, err := client.Get(url)
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		fmt.Println(r.Status)
		return 1
	}
	if _, err := io.Copy(body, r.Body); err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}
