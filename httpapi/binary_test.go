package httpapi_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"testing"

	"berth/httpapi/goldentest"
	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// The recorded exchanges against the real binary, which BERTH_BIN names.
func TestBinary_RecordedExchanges(t *testing.T) { replayOnBinary(t, "consul-1.21-http.json") }

// The same with access control: who may do what, and what everybody else is told.
func TestBinary_RecordedAccessControl(t *testing.T) {
	replayOnBinary(t, "consul-1.21-acl.json", "-config", "acl: {enabled: true, default_policy: deny}")
}

func replayOnBinary(t *testing.T, recording string, flags ...string) {
	bin := os.Getenv("BERTH_BIN")
	if bin == "" {
		t.Skip("BERTH_BIN is not set; `make compat` sets it")
	}
	agent, ports := testagent.New(t, append([]string{bin, "agent", "-dev", "-node", "n1"}, flags...)...)
	agent.Start()
	base := fmt.Sprintf("http://127.0.0.1:%d", ports.HTTP)
	agent.Await(func() error {
		resp, err := http.Get(base + "/v1/status/leader")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var body bytes.Buffer
		if _, err := body.ReadFrom(resp.Body); err != nil {
			return err
		}
		if resp.StatusCode != http.StatusOK || !bytes.Contains(body.Bytes(), []byte("127.0.0.1")) {
			return fmt.Errorf("%s: %s", resp.Status, body.String())
		}
		return nil
	})
	diffs, err := goldentest.Replay(t.Context(), http.DefaultClient, base, "testdata/"+recording)
	testutil.NoError(t, err)
	for _, d := range diffs {
		t.Error(d)
	}
}
