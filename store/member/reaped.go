package member

const (
	// TagReaped is never gossiped. It marks the event for a member that has not left, but was failed for too long.
	TagReaped = "reaped"
	// ReapedText is the reason that the history gives for the end of such a member's instances.
	ReapedText = "its failed host was reaped"
)
