package kvcmd

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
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
	e        *cli.Env
	entries  []exported
	written  int // how many of entries
	maxBytes int // of a transaction; 0: single writes only
	progress *cli.Progress
}

// importKeys stops at the first key that cannot be written. The error says how far it came.
func importKeys(e *cli.Env, entries []exported) error {
	im := importer{e: e, entries: entries, maxBytes: importBytes, progress: e.Progress("Importing keys", nil)}
	defer im.progress.Done()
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
	entries := make([]berth.KVEntry, len(batch))
	for i, kv := range batch {
		entries[i] = berth.KVEntry{Key: kv.Key, Flags: kv.Flags, Value: kv.Value}
	}
	return im.e.Agent.KV().PutAll(im.e.Ctx, entries)
}

var errNotTaken = errors.New("the key was not taken")

func (im *importer) put(kv exported) error {
	ok, err := im.e.Agent.KV().Put(im.e.Ctx, kv.Key, kv.Value, client.PutOptions{Flags: kv.Flags})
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
	im.progress.Done() // standard output may be the same terminal
	im.e.Text(strings.Join(lines, "\n"))
	im.progress.Count(im.written, len(im.entries))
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
