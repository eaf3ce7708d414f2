package labels

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestDNSHold_IsMetadataWhateverEnvMetaSays(t *testing.T) {
	r := testReader(t, func(o *Options) { o.EnvMeta = "none" })
	for value, want := range map[string]string{"false": "false", "0": "false", "true": "true", "perhaps": ""} {
		b := r.read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_NAME=db\nlabel SERVICE_80_DNS_HOLD="+value))
		testutil.Equal(t, b.Instances[0].Definition.Meta[berth.MetaDNSHold], want)
		testutil.Equal(t, len(b.Dropped) > 0, want == "")
	}
}
