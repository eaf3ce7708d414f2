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

func TestDNSChoice_LabelsAndVariablesAreMetadata(t *testing.T) {
	r := testReader(t, func(o *Options) { o.EnvMeta = "none" })
	for _, c := range []struct{ line, key, want string }{
		{"label SERVICE_DNS_BACKUP=Yes", berth.MetaDNSBackup, "true"},
		{"env SERVICE_80_DNS_BACKUP=true", berth.MetaDNSBackup, "true"},
		{"label SERVICE_DNS_BACKUP=ture", berth.MetaDNSBackup, ""},
		{"label SERVICE_80_DNS_PREFER=Host", berth.MetaDNSPrefer, "host"},
		{"env SERVICE_DNS_PREFER=host", berth.MetaDNSPrefer, "host"},
		{"label SERVICE_DNS_PREFER=local", berth.MetaDNSPrefer, ""},
		{"label SERVICE_DNS_LIMIT=02", berth.MetaDNSLimit, "2"},
		{"env SERVICE_DNS_LIMIT=1", berth.MetaDNSLimit, "1"},
		{"label SERVICE_DNS_LIMIT=0", berth.MetaDNSLimit, ""},
		{"label SERVICE_DNS_LIMIT=-1", berth.MetaDNSLimit, ""},
	} {
		b := r.read(parse(t, "publish 1000>80/tcp\nlabel SERVICE_NAME=db\n"+c.line))
		if got := b.Instances[0].Definition.Meta[c.key]; got != c.want || (len(b.Dropped) > 0) != (c.want == "") {
			t.Errorf("%s: %q, want %q; dropped %q", c.line, got, c.want, b.Dropped)
		}
	}
}
