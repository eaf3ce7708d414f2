//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

const changesPerSecond = 100

func (s *server) register(service, node, ip string, port int) error {
	body := fmt.Sprintf(`{"Node":%q,"Address":%q,"Service":{"Service":%q,"Port":%d}}`, node, ip, service, port)
	return s.api.Put(context.Background(), "/v1/catalog/register", nil, []byte(body), nil)
}

// changeCatalog gives one service after the other a new port, until ctx ends. It catches up after a
// slow write, and returns the changes a second.
func (s *server) changeCatalog(ctx context.Context) (rate float64, err error) {
	began := time.Now()
	for n := 0; err == nil; n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / changesPerSecond)))
		if ctx.Err() != nil {
			return float64(n) / time.Since(began).Seconds(), nil
		}
		port := 1 + int(time.Now().UnixMilli()%65535)
		err = s.register(fmt.Sprint("svc", n%services), "node-0", "10.0.0.1", port)
	}
	return 0, err
}
