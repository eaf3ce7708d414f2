package limits

import (
	"slices"
	"strconv"
	"testing"
)

func TestRemember_KeepsTheFirstAndTheLast(t *testing.T) {
	var names []string
	for i := range 2 * Remembered {
		names = append(names, strconv.Itoa(i))
	}
	want := slices.Concat(names[:Remembered/2], names[len(names)-Remembered/2:])
	if got := Remember(names[:2], names...); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
