package berth

import (
	"errors"
	"fmt"
)

// Errors that several packages use. Test for them with errors.Is. Do not change the texts that begin with a
// capital letter: Consul's clients compare them.
var (
	// ErrNoLeader: the datacenter has no leader at the moment; try again.
	ErrNoLeader = errors.New("No cluster leader")
	// ErrNotLeader: this server does not lead, so it has written nothing.
	ErrNotLeader = errors.New("node is not the leader")
	// ErrNoServers: this client agent knows no server.
	ErrNoServers = errors.New("No known Consul servers")
	// ErrNoPath: the datacenter is unknown, or none of its servers can be reached.
	ErrNoPath = errors.New("No path to datacenter")
	// ErrRemoteUnreachable: all servers of the datacenter have failed, as gossip reports.
	ErrRemoteUnreachable = errors.New("Remote DC has no server currently reachable")
	// ErrUnsynced: this agent's replica has not received the catalog yet.
	ErrUnsynced = errors.New("catalog replica has not been filled yet")
	// ErrPermissionDenied: the Authorizer refused the request.
	ErrPermissionDenied = errors.New("Permission denied")
	// ErrACLNotFound: no token, policy or role has that ID, or the token has expired.
	ErrACLNotFound = errors.New("ACL not found")
	// ErrUnknownService: no service with that ID is registered with this agent.
	ErrUnknownService = errors.New("unknown service")
	// ErrUnknownCheck: no check with that ID is registered with this agent.
	ErrUnknownCheck = errors.New("unknown check")
	// ErrNotTTL: the check has no TTL, so clients cannot update it.
	ErrNotTTL = errors.New("check has no TTL")
	// ErrScriptsDisabled: the check runs a command, and this agent does not allow that.
	ErrScriptsDisabled = errors.New("scripts are disabled on this agent")
	// ErrSessionNotFound: no session with that ID exists.
	ErrSessionNotFound = errors.New("session not found")
	// ErrWoken: QueryOptions.Wake was closed while the read waited.
	ErrWoken = errors.New("the read was woken")
	// ErrReplaced is an ErrWoken after a restore has replaced the state: ask again without MinIndex.
	ErrReplaced = fmt.Errorf("the state was replaced: %w", ErrWoken)
	// ErrClosed: the component is stopping.
	ErrClosed = errors.New("shutting down")
)

// InvalidError is the error for wrong input: it does not help to try again. Over HTTP, the answer has this
// Status (400 when it is 0), and Text as its body.
type InvalidError struct {
	Status int
	Text   string
}

func (e *InvalidError) Error() string { return e.Text }

// Invalid returns an InvalidError with status 400.
func Invalid(text string) error { return &InvalidError{Status: 400, Text: text} }

// Rejected returns an InvalidError with status 500, which Consul uses when a server refuses the input.
func Rejected(text string) error { return &InvalidError{Status: 500, Text: text} }
