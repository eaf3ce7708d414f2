package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/removal"
)

// StatusError is an answer with a status other than 2xx.
type StatusError struct {
	Code int
	Text string
}

func (e *StatusError) Error() string {
	if e.Text == "" {
		return fmt.Sprintf("Unexpected response code: %d", e.Code)
	}
	return fmt.Sprintf("Unexpected response code: %d (%s)", e.Code, e.Text)
}

// HasStatus tells whether err is a StatusError with this code.
func HasStatus(err error, code int) bool {
	var s *StatusError
	return errors.As(err, &s) && s.Code == code
}

// The causes that errors.Is finds in a StatusError. Agents and Consul send them only as sentences, which this file alone
// reads. They are not the errors of package berth, so that another agent's failure does not pass for this one's.
var (
	// ErrNoPermission says that the token lacks a permission.
	ErrNoPermission = errors.New("the token lacks a permission")
	// ErrHostToken says that the token which the agent has added for root lacks a permission.
	ErrHostToken = errors.New("the host's token lacks a permission")
	// ErrACLNotFound says that a token is unknown or has expired: that of the request, or one that it names.
	ErrACLNotFound = errors.New("a token is unknown")
	// ErrUnknownSecret is ErrACLNotFound without further words: no token has the request's secret.
	ErrUnknownSecret = errors.New("no token has this secret")
	// ErrBootstrapped says that the first management token exists already.
	ErrBootstrapped = errors.New("ACLs are bootstrapped already")
	// ErrNoLeader says that the agent knows no leader, or no server at all.
	ErrNoLeader = errors.New("there is no leader")
	// ErrReturning says that an agent which had left starts again, and that the join must be repeated.
	ErrReturning = errors.New("the agent returns to its cluster")
	// ErrUnknownHost says that the host of a removal does not exist. An agent without removals also responds with 404.
	ErrUnknownHost = errors.New("there is no such host")
	// ErrNoRegistrator says that the agent does not register containers.
	ErrNoRegistrator = errors.New("the agent registers no containers")
	// ErrStaleIndex says that a transaction has failed because an entry had changed.
	ErrStaleIndex = errors.New("an index of the transaction is stale")
)

// Is reports whether the response has the cause target.
func (e *StatusError) Is(target error) bool {
	has := func(words string) bool { return strings.Contains(e.Text, words) }
	forbidden := e.Code == http.StatusForbidden
	switch target {
	case ErrNoPermission:
		return forbidden && (has(lacksPermission) || e.Text == berth.ErrPermissionDenied.Error())
	case ErrHostToken:
		return has(HostTokenRemedy)
	case ErrACLNotFound:
		return forbidden && has(berth.ErrACLNotFound.Error())
	case ErrUnknownSecret:
		return forbidden && e.Text == berth.ErrACLNotFound.Error()
	case ErrBootstrapped:
		return forbidden && has("ACL bootstrap")
	case ErrNoLeader:
		return e.Text == berth.ErrNoLeader.Error() || e.Text == berth.ErrNoServers.Error()
	case ErrReturning:
		return has(removal.Returning)
	case ErrUnknownHost:
		return e.Code == http.StatusNotFound && has("has no host")
	case ErrNoRegistrator:
		return strings.HasPrefix(e.Text, "Docker registration")
	case ErrStaleIndex:
		return e.Code == http.StatusConflict && strings.Contains(cmp.Or(e.TxnFailure(), e.Text), "index is stale")
	}
	return false
}

// AsOwn returns the error of package berth that a response names, for an agent that has asked its own API. A 404 becomes
// a berth.InvalidError, and any other error stays as it is.
func AsOwn(err error) error {
	e, ok := errors.AsType[*StatusError](err)
	if !ok {
		return err
	}
	for _, known := range []error{
		berth.ErrNoPath, berth.ErrRemoteUnreachable, berth.ErrNoLeader, berth.ErrNoServers, berth.ErrACLNotFound,
	} {
		if strings.Contains(e.Text, known.Error()) {
			return known
		}
	}
	if e.Code == http.StatusNotFound {
		return &berth.InvalidError{Status: http.StatusNotFound, Text: err.Error()}
	}
	return err
}

// ExplainRegistration adds the remedy to the error of an agent that is too old for a definition. Any other error stays as it is.
func ExplainRegistration(err error) error {
	if HasStatus(err, http.StatusBadRequest) && strings.Contains(err.Error(), `unknown field "AcceptStatus"`) {
		return fmt.Errorf("%w: accepted statuses need an agent of berth 0.7.0 or later: upgrade it, or remove that setting", err)
	}
	return err
}

const lacksPermission = "lacks permission"

// newStatusError reads and closes a response with a status other than 2xx.
func newStatusError(resp *http.Response) *StatusError {
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // the status is the error, with or without its text
	_ = resp.Body.Close()
	e := &StatusError{resp.StatusCode, strings.TrimSpace(string(text))}
	if resp.Header.Get(HeaderHostToken) != "" && strings.Contains(e.Text, lacksPermission) {
		e.Text += HostTokenRemedy
	}
	return e
}

// TxnFailure returns why the first operation of a transaction has failed, or "" for another response.
func (e *StatusError) TxnFailure() string {
	var response struct{ Errors []berth.TxnError }
	if e.Code != http.StatusConflict || json.Unmarshal([]byte(e.Text), &response) != nil || len(response.Errors) == 0 {
		return ""
	}
	return response.Errors[0].What
}

// AwaitsAdoption reports whether the last copy has failed because the datacenter has objects of its own, which ACL.Adopt
// would replace.
func AwaitsAdoption(r apitypes.ACLReplication) bool {
	return strings.Contains(r.LastErrorMessage, "berth acl adopt -replace")
}
