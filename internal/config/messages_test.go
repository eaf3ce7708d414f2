package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRead_StopsAtTooManyProblems(t *testing.T) {
	var text strings.Builder
	for i := range 3 * maxProblems {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	_, err := NewTable(struct{}{}, nil, nil).Read(Sources{Inline: []string{text.String()}})
	if all := err.(*Error).Problems; len(all) != maxProblems+1 || !strings.Contains(all[maxProblems], "left out") {
		t.Errorf("%d problems, the last is %q", len(all), all[len(all)-1])
	}
}
