package store

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestMissingACLs_ListsOnlyWhatCannotComeBack(t *testing.T) {
	own := []berth.ACLOp{
		{Policy: &berth.ACLPolicy{ID: berth.ACLManagementID}},
		{Policy: &berth.ACLPolicy{ID: "restored"}},
		{Token: &berth.ACLToken{AccessorID: "old", SecretID: "configured"}},
		{Token: &berth.ACLToken{SecretID: "expired", Expires: 10}},
		{Token: &berth.ACLToken{SecretID: "host", Description: "Commands of root on a"}},
		{Token: &berth.ACLToken{AccessorID: "ID", SecretID: "secret", Description: "deploy\n", Expires: 11}},
	}
	theirs := []berth.ACLOp{own[1], {Token: &berth.ACLToken{AccessorID: "new", SecretID: "configured"}}}
	testutil.Equal(t, missingACLs(own, theirs, 10), []string{`token ID "deploy\n"`})
}
