package rpc

import (
	"errors"
	"net/http"

	"berth"
	"berth/store/command"
)

// Result is a command.Result between agents.
type Result struct {
	Index uint64
	Err   *Error   `codec:",omitempty"`
	Errs  []*Error `codec:",omitempty"`
	OK    bool
	Txn   *berth.TxnResponse `codec:",omitempty"`
	ACL   *berth.ACLOp       `codec:",omitempty"`
}

// Error has the parts of an error that callers use: its text, its HTTP status, and which of the shared errors it is.
type Error struct {
	Text   string
	Status int
}

func toError(err error) *Error {
	if err == nil {
		return nil
	}
	w := &Error{Text: err.Error()}
	var inv *berth.InvalidError
	if errors.As(err, &inv) {
		w.Status = inv.Status
		if w.Status == 0 {
			w.Status = http.StatusBadRequest
		}
	}
	return w
}

// sharedErrors are errors that stay the same values when they come from another server.
var sharedErrors = []error{berth.ErrSessionNotFound, berth.ErrACLNotFound, berth.ErrPermissionDenied, berth.ErrUnknownService, berth.ErrUnknownCheck, berth.ErrNoLeader}

// FromError restores an error that another agent has sent.
func FromError(w *Error) error {
	if w == nil {
		return nil
	}
	if w.Status != 0 {
		return &berth.InvalidError{Status: w.Status, Text: w.Text}
	}
	for _, e := range sharedErrors {
		if w.Text == e.Error() {
			return e
		}
	}
	return errors.New(w.Text)
}

// ToResult prepares the result of a command for WriteValue.
func ToResult(r command.Result) *Result {
	w := &Result{Index: r.Index, Err: toError(r.Err), OK: r.OK}
	for _, e := range r.Errs {
		w.Errs = append(w.Errs, toError(e))
	}
	if len(r.Txn.Results)+len(r.Txn.Errors) > 0 {
		w.Txn = &r.Txn
	}
	if r.ACL.Verb != "" {
		w.ACL = &r.ACL
	}
	return w
}

// DecodeResult reads the response to a proposal.
func DecodeResult(b []byte) (command.Result, error) {
	var w Result
	if err := DecodeValue(b, &w); err != nil {
		return command.Result{}, err
	}
	r := command.Result{Index: w.Index, Err: FromError(w.Err), OK: w.OK}
	for _, e := range w.Errs {
		r.Errs = append(r.Errs, FromError(e))
	}
	if w.Txn != nil {
		r.Txn = *w.Txn
	}
	if w.ACL != nil {
		r.ACL = *w.ACL
	}
	return r, nil
}
