package problems

// TagClockSkew is the gossip tag of an agent whose clock is far from the leader's: the duration by which it is ahead.
// Only `berth status` shows it. It is not in the list of problems, because such a host works.
const TagClockSkew = "skew"
