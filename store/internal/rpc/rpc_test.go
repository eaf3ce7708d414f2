package rpc

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
)

type gone struct{}

func (gone) Error() string   { return "gone" }
func (gone) HTTPStatus() int { return http.StatusGone }

func TestWriteError_TakesTheStatusOfAWrappedError(t *testing.T) {
	for err, want := range map[error]int{fmt.Errorf("node: %w", gone{}): http.StatusGone, berth.ErrNoLeader: 500} {
		w := httptest.NewRecorder()
		WriteError(w, err)
		testutil.Equal(t, w.Code, want)
		testutil.Equal(t, w.Body.String(), err.Error())
	}
}

func TestResult_KeepsItsErrorsOnTheWay(t *testing.T) {
	w := httptest.NewRecorder()
	WriteValue(w, ToResult(command.Result{Index: 7, Err: berth.ErrACLNotFound, Errs: []error{nil, berth.Invalid("no name")}}), nil)
	got, err := DecodeResult(w.Body.Bytes())
	testutil.NoError(t, err)
	testutil.Equal(t, got.Index, uint64(7))
	testutil.Equal(t, errors.Is(got.Err, berth.ErrACLNotFound), true)
	testutil.Equal(t, got.Errs, []error{nil, &berth.InvalidError{Status: http.StatusBadRequest, Text: "no name"}})
}
