package transport

// RaftByte is the first byte of a raft connection in clear text.
//
// Deprecated: the transport writes and reads it itself.
const RaftByte = raftByte

// NotSentError wraps an error from before anything of the request was sent.
//
// Deprecated: use [NotSent].
type NotSentError = notSentError
