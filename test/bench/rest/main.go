// Command rest is the least that a member of a cluster can do, for bench.sh: serf with its usual timing and its file, and nothing else.
package main

import (
	"flag"
	"io"
	"log"
	"strconv"

	"github.com/hashicorp/serf/serf"
)

func main() {
	c := serf.DefaultConfig()
	ml := c.MemberlistConfig
	flag.IntVar(&ml.BindPort, "port", 0, "on loopback")
	flag.StringVar(&c.SnapshotPath, "file", "", "for the known members")
	flag.Parse() // the other arguments are members to join
	c.NodeName, c.LogOutput = strconv.Itoa(ml.BindPort), io.Discard
	ml.BindAddr, ml.LogOutput, ml.EnableCompression = "127.0.0.1", io.Discard, false
	s, err := serf.Create(c)
	if err == nil {
		_, err = s.Join(flag.Args(), true)
	}
	if err != nil {
		log.Fatal(err)
	}
	select {}
}
