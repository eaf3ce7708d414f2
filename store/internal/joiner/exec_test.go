package joiner

import (
	"strings"
	"testing"
)

func TestJoinCommand_ErrorHidesRepeatedArguments(t *testing.T) {
	_, err := runJoinCommand(t.Context(), "ls --secret_access_key=S3CRET")
	if err == nil || strings.Contains(err.Error(), "S3CRET") {
		t.Errorf("got %v", err)
	}
}
