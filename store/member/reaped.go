package member

// TagReaped is never gossiped. It marks the event for a member that has not left, but was failed for too long.
const TagReaped = "reaped"
