package main

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/internal/client"
	"berth/internal/text/plain"
)

const (
	importOps = 128 // the most that berth and Consul take in one transaction

	// importBytes is below the default of limits.txn_max_req_len, and below the 256 KB up to which
	// net/http reads a body that it refuses. With more, a reset connection can hide the status 413.
	importBytes = 200 << 10

	opOverhead = 64 // bytes of JSON around a key and its value
)

// importer writes keys in their order, many in one transaction. A key that fits no transaction is
// written by itself, and so are the keys of a transaction that the agent refuses.
type importer struct {
	e        *env
	entries  []exported
	written  int // how many of entries
	maxBytes int // of a transaction; 0: single writes only
	progress *progress
}

// importKeys stops at the first key that cannot be written. The error says how far it came.
func importKeys(e *env, entries []exported) error {
	im := importer{e: e, entries: entries, maxBytes: importBytes, progress: e.progress("Importing keys", nil)}
	defer im.progress.done()
	for im.written < len(entries) {
		if err := im.writeNext(); err != nil {
			return err
		}
	}
	return nil
}

func (im *importer) writeNext() error {
	batch, size := im.nextBatch()
	var err error
	if len(batch) == 1 {
		err = im.put(batch[0])
	} else {
		err = im.transact(batch)
	}
	switch {
	case err == nil:
		im.report(batch)
	case len(batch) == 1 || !isRefusal(err):
		return im.failure(batch, err)
	case client.HasStatus(err, http.StatusRequestEntityTooLarge): // the agent has smaller limits
		im.maxBytes = size / 2
	default: // single writes find the key that is denied, and work where /v1/txn is blocked
		im.maxBytes = 0
	}
	return nil
}

// nextBatch returns the keys for the next request, at least one. size is about that of their
// transaction.
func (im *importer) nextBatch() (batch []exported, size int) {
	rest := im.entries[im.written:]
	rest = rest[:min(len(rest), importOps)]
	for i, kv := range rest {
		more := opOverhead + len(kv.Key) + base64.StdEncoding.EncodedLen(len(kv.Value))
		// JSON would change a key that is not UTF-8, and a transaction would store one that no URL can name.
		if size+more > im.maxBytes || !plain.Printable(kv.Key) {
			return rest[:max(i, 1)], size
		}
		size += more
	}
	return rest, size
}

func (im *importer) transact(batch []exported) error {
	type set struct {
		Verb, Key string
		Flags     uint64 `json:",omitempty"`
		Value     []byte `json:",omitempty"` // an empty value is stored as null, as by a single write
	}
	ops := make([]struct{ KV set }, len(batch))
	for i, kv := range batch {
		ops[i].KV = set{Verb: berth.KVSet, Key: kv.Key, Flags: kv.Flags, Value: kv.Value}
	}
	return im.e.agent.Put(im.e.ctx, "/v1/txn", nil, ops, nil)
}

var errNotTaken = errors.New("the key was not taken")

func (im *importer) put(kv exported) error {
	q := client.Query()
	if kv.Flags != 0 {
		q.Set("flags", fmt.Sprint(kv.Flags))
	}
	var ok bool
	err := im.e.agent.Put(im.e.ctx, client.KeyPath(kv.Key), q, kv.Value, &ok)
	if err == nil && !ok {
		return errNotTaken
	}
	return err
}

// isRefusal reports whether err proves that a request has written nothing.
func isRefusal(err error) bool {
	var status *client.StatusError
	return errors.Is(err, errNotTaken) || errors.As(err, &status) && status.Code/100 == 4
}

// report prints the keys of a batch that was written.
func (im *importer) report(batch []exported) {
	lines := plain.Each(batch, func(kv exported) string { return "Imported: " + plain.Line(kv.Key) })
	im.written += len(batch)
	im.progress.done() // standard output may be the same terminal
	im.e.text(strings.Join(lines, "\n"))
	im.progress.count(im.written, len(im.entries))
}

// failure adds to the error of a batch which keys were imported.
func (im *importer) failure(batch []exported, err error) error {
	rest := "This key and those after it were not."
	if !isRefusal(err) {
		last := plain.Line(batch[len(batch)-1].Key)
		rest = fmt.Sprintf("The next %d, up to %s, may have been; those after it were not.", len(batch), last)
	}
	return fmt.Errorf("Failed writing data for key %.300s: %w\nThe first %d of %d keys were imported. %s",
		plain.Line(batch[0].Key), err, im.written, len(im.entries), rest)
}
