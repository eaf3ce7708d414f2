//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// job is one kind of request, repeated by a number of clients. Its functions append to b; i
// counts the client's requests.
type job struct {
	name    string
	clients int
	method  string
	path    func(b []byte, client, i int) []byte
	body    func(b []byte, client, i int) []byte
}

var (
	kvPut = job{"kv put", 64, http.MethodPut,
		func(b []byte, c, i int) []byte { return fmt.Appendf(b, "/v1/kv/bench/%d/%d", c, i%1000) },
		func(b []byte, _, i int) []byte { return fmt.Appendf(b, "value %d", i) }}
	catalogRegister = job{"catalog register", 64, http.MethodPut,
		func(b []byte, _, _ int) []byte { return append(b, "/v1/catalog/register"...) },
		func(b []byte, c, i int) []byte {
			n := i % 200
			return fmt.Appendf(b, `{"Node":"bench-%d-%d","Address":"10.1.%d.%d","Service":{"ID":"s%d","Service":"bench","Port":%d}}`,
				c, n, c, n%250, n, 1000+i%60000)
		}}
	agentRegister = job{"agent register", 16, http.MethodPut,
		func(b []byte, _, _ int) []byte { return append(b, "/v1/agent/service/register"...) },
		func(b []byte, c, i int) []byte {
			return fmt.Appendf(b, `{"ID":"a-%d-%d","Name":"agent-bench","Port":%d}`, c, i%50, 1000+i%60000)
		}}
	healthPassing = get("health passing", "/v1/health/service/three?passing")
)

var jobs = []job{
	kvPut, catalogRegister, agentRegister, get("kv get", "/v1/kv/bench/read"), healthPassing,
	get("health by tag", "/v1/health/service/three?tag=v1"), // such responses are not cached
}

var clusterJobs = []job{
	kvPut, {"one writer", 1, kvPut.method, kvPut.path, kvPut.body},
	get("kv get consistent", "/v1/kv/bench/read?consistent"), healthPassing, agentRegister,
}

func get(name, path string) job {
	return job{name, 64, http.MethodGet,
		func(b []byte, _, _ int) []byte { return append(b, path...) },
		func(b []byte, _, _ int) []byte { return b }}
}

// headerLength tells the no-op server how long an answer must be; others do not know it.
const headerLength = "X-Answer-Length"

// appendRequest writes a whole request. scratch is memory for the body.
func (j job) appendRequest(b, scratch []byte, s server, client, i, length int) []byte {
	body := j.body(scratch[:0], client, i)
	b = append(append(b, j.method...), ' ')
	b = j.path(b, client, i)
	b = append(append(b, " HTTP/1.1\r\nHost: "...), s.addr...)
	b = append(append(b, "\r\nUser-Agent: bench\r\n"+headerLength+": "...), strconv.Itoa(length)...)
	if s.token != "" {
		b = append(append(b, "\r\nX-Consul-Token: "...), s.token...)
	}
	if j.method != http.MethodGet {
		b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(body)), 10)
	}
	b = append(b, "\r\n\r\n"...)
	return append(b, body...)
}

// prepare makes the key and the three healthy instances that reads are about.
func prepare(servers []server) error {
	for _, s := range servers {
		if _, err := once(s, http.MethodPut, "/v1/kv/bench/read", "value"); err != nil {
			return err
		}
		for i := range 3 {
			body := fmt.Sprintf(`{"Node":"three-%d","Address":"10.2.0.%d","Service":{"ID":"three","Service":"three","Port":80,"Tags":["v1"]},`+
				`"Check":{"CheckID":"c","Name":"c","Status":"passing","ServiceID":"three"}}`, i, i+1)
			if _, err := once(s, http.MethodPut, "/v1/catalog/register", body); err != nil {
				return err
			}
		}
	}
	return nil
}

// answerLength is how long a server's answer to a job's request is.
func answerLength(s server, j job) (int, error) {
	answer, err := once(s, j.method, string(j.path(nil, 0, 0)), string(j.body(nil, 0, 0)))
	return len(answer), err
}

var errNotFound = errors.New("not found")

func once(s server, method, path, body string) ([]byte, error) {
	req, err := http.NewRequest(method, "http://"+s.addr+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if s.token != "" {
		req.Header.Set("X-Consul-Token", s.token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%s %s at %s: %w", method, path, s.addr, errNotFound)
	}
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s at %s: %s: %s", method, path, s.addr, resp.Status, answer)
	}
	return answer, err
}
