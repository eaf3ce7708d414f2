package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"berth"
	"berth/store/command"
)

// StatusError is an error that chooses the status of its response.
type StatusError interface {
	error
	HTTPStatus() int
}

// WriteJSON responds with v.
func WriteJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // the caller sees a short body as an error
}

// WriteValue answers with v in msgpack, or with err.
func WriteValue(w http.ResponseWriter, v any, err error) {
	var enc command.Encoder
	var b []byte
	if err == nil {
		b, err = enc.Value(0, v)
	}
	if err != nil {
		WriteError(w, err)
		return
	}
	_, _ = w.Write(b) // the caller sees a short body as an error
}

// WriteError answers as Consul does when a request found no server.
func WriteError(w http.ResponseWriter, err error) {
	if errors.Is(err, context.Canceled) {
		return // the client has gone
	}
	status := http.StatusInternalServerError
	if known, ok := errors.AsType[StatusError](err); ok {
		status = known.HTTPStatus()
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, err.Error())
}

// DecodeValue reads an answer, or a request, in msgpack.
func DecodeValue(b []byte, v any) error {
	if len(b) == 0 {
		return errors.New("the other agent sent an empty body")
	}
	var dec command.Decoder
	if err := dec.Value(b[1:], v); err != nil {
		return fmt.Errorf("decode what the other agent sent: %w", err)
	}
	return nil
}

// Forbidden is the error for a write that the agent from may not make.
func Forbidden(from, about, why string) error {
	return &berth.InvalidError{Status: http.StatusForbidden, Text: fmt.Sprintf("agent %q may not write for %q: %s", from, about, why)}
}

// WriteNotLeader says that a request was surely not run, and names the leader's server port, or "".
func WriteNotLeader(w http.ResponseWriter, leader string) {
	w.Header().Set(HeaderNotLeader, leader)
	http.Error(w, berth.ErrNotLeader.Error(), http.StatusServiceUnavailable)
}
