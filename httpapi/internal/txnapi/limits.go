package txnapi

import (
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
)

const (
	// maxTxnRepeated bounds what the get-tree operations of a transaction return more than once.
	// Trees that do not overlap have no limit: they are no larger than the store.
	maxTxnRepeated = 16 << 20
	resultBytes    = 128 // of a result, without its key and value
)

// limitTrees refuses a transaction that reads the same keys too often. It runs before the
// transaction, because one that also writes is applied by every server, and again at each restart.
func (h *Handlers) limitTrees(c *web.Call, ops []berth.TxnOp) error {
	size := 0
	for _, prefix := range repeatedTrees(ops) {
		if err := c.Work(); err != nil {
			return err
		}
		entries, _, err := h.cfg.Store.KVList(c.Ctx, prefix, berth.QueryOptions{Consistency: berth.ConsistencyStale})
		if err != nil {
			return err
		}
		for _, e := range entries {
			if size += resultBytes + len(e.Key) + len(e.Value); size > maxTxnRepeated {
				return web.StatusError(http.StatusRequestEntityTooLarge, fmt.Sprintf("Transaction reads too much: its get-tree "+
					"operations overlap, and the limit for what they repeat is %d bytes. Read each prefix once", maxTxnRepeated))
			}
		}
	}
	c.Rest()
	return nil
}

// repeatedTrees returns the prefixes of the get-tree operations whose keys another one reads too.
func repeatedTrees(ops []berth.TxnOp) (repeated []string) {
	var trees []string
	for _, op := range ops {
		if op.KV != nil && op.KV.Verb == berth.KVGetTree {
			trees = append(trees, op.KV.Entry.Key)
		}
	}
	for i, tree := range trees {
		for j, other := range trees {
			if strings.HasPrefix(tree, other) && (j < i || other != tree) {
				repeated = append(repeated, tree)
				break
			}
		}
	}
	return repeated
}

func (h *Handlers) limitTxnInstances(c *web.Call, ops []berth.TxnOp) error {
	t := model.TagCopies{}
	for i := range ops {
		switch op := &ops[i]; {
		case !stores(op):
		case op.Service != nil:
			t.AddService(op.Service.Node, &op.Service.Service)
		case op.Check != nil:
			t.AddChecks(op.Check.Check.Node, &op.Check.Check)
		}
	}
	return h.cfg.Rules.LimitCopies(t)
}
