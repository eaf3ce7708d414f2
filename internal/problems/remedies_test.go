package problems

import (
	"regexp"
	"strings"
	"testing"
)

// berth cannot tell a host that is lost from one that is cut off, so such a command is left to an operator who knows.
func TestKinds_NoRemedyMovesDataOnSilence(t *testing.T) {
	observed := map[Kind]string{KindSecondCluster: "a TLS alert", KindWANKey: "a message with another key", KindExportPending: "a file"}
	movesData := regexp.MustCompile("`berth (recover|remove|init|leave|force-leave|snapshot restore)")
	for k, r := range table {
		at := movesData.FindStringIndex(r.remedy)
		if at != nil && observed[k] == "" && !strings.Contains(r.remedy[:at[0]], ". Only if you know that ") {
			t.Errorf("%s lacks a harmless first step, or the condition for the next: %s", k, r.remedy)
		}
	}
}
