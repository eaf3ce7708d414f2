package apitypes

// TxnKVOp is an operation on keys in a transaction. An empty value is stored as null, as by a single write.
type TxnKVOp struct {
	Verb    string
	Key     string
	Value   []byte `json:",omitempty"`
	Flags   uint64 `json:",omitempty"`
	Index   uint64 `json:",omitempty"`
	Session string `json:",omitempty"`
}

// TxnOp is an element of the body of /v1/txn that is about keys.
type TxnOp struct{ KV TxnKVOp }
