//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"

	"berth/dnsproxy/socket"
)

// noop sends each query back as its response, the least that a server can do.
func noop(ctx context.Context, addr string) error {
	b, err := socket.Listen(addr)
	if err != nil {
		return err
	}
	for _, c := range b.UDP {
		go serveUDP(c, func(query, out []byte) []byte {
			query[2] |= 0x80
			return append(out, query...)
		})
	}
	go func() {
		for c, err := b.TCP.Accept(); err == nil; c, err = b.TCP.Accept() {
			go echoTCP(c)
		}
	}()
	<-ctx.Done()
	return b.Close()
}

// serveUDP answers until c is closed.
func serveUDP(c *net.UDPConn, respond func(query, out []byte) []byte) {
	b, err := socket.NewBatch(c)
	for err == nil {
		var n int
		n, err = b.Read()
		for i := range n {
			if query, _ := b.Packet(i); len(query) > 2 {
				b.Reply(i, respond(query, b.Room()))
			}
		}
		b.Flush()
	}
}

// echoTCP writes once for all queries that have arrived together.
func echoTCP(c net.Conn) {
	defer c.Close()
	in, out, buf := bufio.NewReaderSize(c, 1024), bufio.NewWriterSize(c, 1024), make([]byte, 512)
	for {
		head, err := in.Peek(2)
		if err != nil {
			return
		}
		framed := buf[:min(2+int(binary.BigEndian.Uint16(head)), len(buf))]
		if _, err := io.ReadFull(in, framed); err != nil || len(framed) < 5 {
			return
		}
		framed[4] |= 0x80
		_, _ = out.Write(framed) // Flush has the error
		if in.Buffered() == 0 && out.Flush() != nil {
			return
		}
	}
}
