// Package removal has what the agent and the CLI exchange when a host goes out of its cluster, or comes back.
package removal

// Returning is the text of the 503 with which a host that had left responds to its first join.
const Returning = "this agent had left its cluster, and starts again as a member: repeat the request"
