package gossip

// ErrNotEncrypted has the text with which keyring operations fail without a gossip key.
//
// Deprecated: read the Error of the response.
var ErrNotEncrypted = errNotEncrypted
