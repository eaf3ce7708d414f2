package jsonerr_test

import (
	"encoding/json"
	"io"
	"testing"

	"berth/internal/text/jsonerr"
)

type (
	Check struct {
		Port int `json:"port,omitempty"`
	}
	Common struct{ Zone string }
	Host   struct {
		Common
		Name   string
		Tags   []string
		Meta   map[string]string
		Checks []*Check
		ByName map[string]Check
	}
)

// The wanted texts are those of json.Unmarshal in Go 1.26.
func TestByFields(t *testing.T) {
	const cannot = "json: cannot unmarshal "
	for _, c := range []struct {
		input string
		into  any
		want  string
	}{
		{`7`, new(Host), "number into Go value of type jsonerr_test.Host"},
		{`[true]`, new([]string), "bool into Go value of type string"},
		{`{"a":1}`, new(map[string]string), "number into Go value of type string"},
		{`{"name":1}`, new(Host), "number into Go struct field Host.Name of type string"},
		{`{"name":1}`, new(*Host), "number into Go struct field Host.Name of type string"},
		{`{"Zone":1}`, new(Host), "number into Go struct field Host.Common.Zone of type string"},
		{`{"Tags":["a",1]}`, new(Host), "number into Go struct field Host.Tags of type string"},
		{`{"Meta":{"a.Name":1}}`, new(Host), "number into Go struct field Host.Meta of type string"},
		{`{"Checks":[{},{"PORT":"x"}]}`, new(Host), "string into Go struct field Check.Checks.port of type int"},
		{`{"ByName":{"a.b":{"port":"x"}}}`, new(Host), "string into Go struct field Check.ByName.port of type int"},
		{`[{"Name":[]}]`, new([]Host), "array into Go struct field Host.Name of type string"},
	} {
		err := jsonerr.ByFields(json.Unmarshal([]byte(c.input), c.into), c.into)
		if err == nil || err.Error() != cannot+c.want {
			t.Errorf("%s into %T:\n got %v\nwant %s", c.input, c.into, err, cannot+c.want)
		}
	}
}

func TestByFields_SaysThatBytesAreBase64(t *testing.T) {
	var v struct{ Value []byte }
	err := jsonerr.ByFields(json.Unmarshal([]byte(`{"Value":"YQ=!"}`), &v), &v)
	if want := "illegal base64 data at input byte 2"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestByFields_LeavesOtherErrors(t *testing.T) {
	for _, err := range []error{nil, io.ErrUnexpectedEOF} {
		if got := jsonerr.ByFields(err, nil); got != err {
			t.Errorf("got %v, want %v", got, err)
		}
	}
}
