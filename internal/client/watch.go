package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/text/plain"
)

// Watch repeats one request to the agent, and each time waits for a change.
type Watch struct {
	cl     *Client
	path   string
	query  url.Values
	one    bool // the answer is a list with one element, or 404
	events bool // the response lists recent events, and its index is a hash of the last one
}

// Watch makes a watch of one of Consul's types, such as "service", with its parameters.
func (c *Client) Watch(typ string, params map[string]any) *Watch {
	text := func(name string) string {
		if v, ok := params[name]; ok {
			return fmt.Sprint(v)
		}
		return ""
	}
	p := &Watch{cl: c, query: Query("dc", text("datacenter"), "filter", text("filter"))}
	if s := text("stale"); s == "true" {
		p.query.Set("stale", "")
	}
	switch typ {
	case "key":
		p.path, p.one = KeyPath(text("key")), true
	case "keyprefix":
		p.path = KeyPath(text("prefix"))
		p.query.Set("recurse", "")
	case "services":
		p.path = "/v1/catalog/services"
	case "nodes":
		p.path = "/v1/catalog/nodes"
	case "service":
		p.path = "/v1/health/service/" + Segment(text("service"))
		for _, tag := range list(params["tag"]) {
			p.query.Add("tag", tag)
		}
		if text("passingonly") == "true" {
			p.query.Set("passing", "1")
		}
	case "checks":
		p.path = "/v1/health/state/any"
		if s := text("state"); s != "" {
			p.path = "/v1/health/state/" + Segment(s)
		}
		if s := text("service"); s != "" {
			p.path = "/v1/health/checks/" + Segment(s)
		}
	case "agent_service": // it has no index, so Follow polls
		p.path = "/v1/agent/service/" + Segment(text("service_id"))
	case "event":
		p.path, p.events = "/v1/event/list", true
		if s := text("name"); s != "" {
			p.query.Set("name", s)
		}
	}
	return p
}

// list returns v, which is a list or a single value, as strings.
func list(v any) []string {
	switch v := v.(type) {
	case nil:
		return nil
	case []string:
		return v
	case []any:
		return plain.Each(v, func(x any) string { return fmt.Sprint(x) })
	}
	return []string{fmt.Sprint(v)}
}

// watchWait is how long one request waits for a change. The agent adds up to a sixteenth.
const watchWait = 5 * time.Minute

// Wait reads path. With an index it waits until the answer has another index, or for watchWait. If path
// does not exist, the result is null.
func (c *Client) Wait(ctx context.Context, path string, query url.Values, index uint64) (json.RawMessage, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, watchWait+watchWait/8)
	defer cancel()
	q := maps.Clone(query)
	if index > 0 {
		q.Set("index", strconv.FormatUint(index, 10))
		q.Set("wait", watchWait.String())
	}
	resp, err := c.Open(ctx, http.MethodGet, path, q, nil)
	missing := HasStatus(err, http.StatusNotFound)
	if err != nil && !missing {
		return nil, 0, err
	}
	defer resp.Body.Close()
	next, _ := strconv.ParseUint(resp.Header.Get("X-Consul-Index"), 10, 64)
	if missing {
		return json.RawMessage("null"), next, nil
	}
	body, err := io.ReadAll(resp.Body)
	return bytes.TrimSpace(body), next, err
}

// Ask reads the result, in the form that handlers of Consul get. With an index it waits as Wait does.
func (p *Watch) Ask(ctx context.Context, index uint64) (json.RawMessage, uint64, error) {
	body, next, err := p.cl.Wait(ctx, p.path, p.query, index)
	if err != nil || !strings.HasPrefix(p.path, KeyPath("")) {
		return body, next, err
	}
	var items []json.RawMessage
	if err := json.Unmarshal(body, &items); err != nil || len(items) == 0 {
		return json.RawMessage("null"), next, err
	}
	entries := make([][]byte, len(items))
	for i, item := range items {
		entries[i] = withSession(item)
	}
	if p.one {
		return entries[0], next, nil
	}
	return jsonList(entries), next, nil
}

// withSession completes the lock fields of an unlocked key. The API omits an empty Session, but
// handlers written for Consul compare it with "".
func withSession(entry []byte) []byte {
	var lock struct{ LockIndex, Session json.RawMessage }
	if json.Unmarshal(entry, &lock) != nil || lock.LockIndex == nil || lock.Session != nil {
		return entry
	}
	return fmt.Appendf(nil, `%s,"Session":""}`, bytes.TrimSuffix(entry, []byte("}")))
}

func jsonList(items [][]byte) json.RawMessage {
	return fmt.Appendf(nil, "[%s]", bytes.Join(items, []byte(",")))
}

// Follow calls handle with every answer that differs from the one before, until ctx ends. It calls failed
// with errors, and tries again after a pause that grows. A watch of events passes each event once.
func (p *Watch) Follow(ctx context.Context, handle func(index uint64, result json.RawMessage), failed func(error)) {
	pause := backoff.Backoff{Min: 5 * time.Second, Max: 180 * time.Second}
	var index uint64
	news := changedResults()
	if p.events {
		news = unseenEvents()
	}
	for ctx.Err() == nil {
		result, next, err := p.Ask(ctx, index)
		if err != nil {
			if ctx.Err() != nil {
				return
			}
			failed(err)
			if pause.Wait(ctx) != nil {
				return
			}
			continue
		}
		pause.Reset()
		if result = news(result); result != nil {
			handle(next, result)
		}
		if next < index && !p.events {
			next = 0 // the servers have restored a snapshot: start again
		}
		if next == 0 && backoff.Sleep(ctx, time.Second) != nil {
			return // without an index, the next request would not wait
		}
		index = next
	}
}

// resultFilter returns what a handler gets of each response in turn, or nil if nothing is new.
type resultFilter func(json.RawMessage) json.RawMessage

func changedResults() resultFilter {
	var last [sha256.Size]byte
	return func(result json.RawMessage) json.RawMessage {
		sum := sha256.Sum256(result)
		if sum == last {
			return nil
		}
		last = sum
		return result
	}
}

// unseenEvents passes the first list whole, even if it is empty, as Consul does.
func unseenEvents() resultFilter {
	var seen map[string]bool
	return func(result json.RawMessage) json.RawMessage {
		var events []json.RawMessage
		if json.Unmarshal(result, &events) != nil {
			return result
		}
		var unseen [][]byte
		listed := map[string]bool{}
		for _, raw := range events {
			var event struct{ ID string }
			if json.Unmarshal(raw, &event) != nil || !seen[event.ID] {
				unseen = append(unseen, raw)
			}
			listed[event.ID] = true
		}
		first := seen == nil
		if first || len(listed) > 0 { // a restarted agent lists nothing until gossip repeats events
			seen = listed
		}
		if !first && len(unseen) == 0 {
			return nil
		}
		return jsonList(unseen)
	}
}
