// Slowengine passes requests on to a Docker engine, and delays each of its events. While certain files exist, it holds
// back the events, or also the requests, like an engine that hangs.
package main

import (
	"bufio"
	"context"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"strings"
	"time"
)

var (
	listen = flag.String("listen", "", "the unix socket to serve")
	engine = flag.String("engine", "", "the engine's unix socket")
	delay  = flag.Duration("delay", 0, "how late each event is")
	hold   = flag.String("hold", "", "respond to nothing while this file exists")
	mute   = flag.String("mute", "", "pass on no event while this file exists")
)

func main() {
	flag.Parse()
	listener, err := net.Listen("unix", *listen)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.Serve(listener, &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			awaitRemoval(*hold)
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "docker"
		},
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", *engine)
		}},
		FlushInterval: -1,
		ModifyResponse: func(r *http.Response) error {
			if strings.HasSuffix(r.Request.URL.Path, "/events") {
				log.Print("delaying a stream of events")
				r.Body = delayed(r.Body)
			}
			return nil
		},
	}))
}

func awaitRemoval(file string) {
	for {
		if _, err := os.Stat(file); err != nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// delayed returns the lines of a stream, each with the same delay. The delays do not add up.
func delayed(stream io.ReadCloser) io.ReadCloser {
	type event struct {
		line string
		due  time.Time
	}
	queue := make(chan event, 1<<16)
	go func() {
		defer close(queue)
		for lines := bufio.NewScanner(stream); lines.Scan(); {
			queue <- event{lines.Text() + "\n", time.Now().Add(*delay)}
		}
	}()
	r, w := io.Pipe()
	go func() {
		defer func() { _, _ = w.Close(), stream.Close() }()
		for e := range queue {
			time.Sleep(time.Until(e.due))
			awaitRemoval(*hold)
			awaitRemoval(*mute)
			if _, err := io.WriteString(w, e.line); err != nil {
				return
			}
		}
	}()
	return r
}
