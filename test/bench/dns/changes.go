package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const changesPerSecond = 100

func (s *server) register(service, node, ip string, port int) error {
	body := fmt.Sprintf(`{"Node":%q,"Address":%q,"Service":{"Service":%q,"Port":%d}}`, node, ip, service, port)
	req, err := http.NewRequest(http.MethodPut, s.api+"/v1/catalog/register", strings.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("registering %s: %s: %s", service, resp.Status, text)
	}
	return err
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
