package options

import (
	"strings"
	"testing"
)

func TestLoad_AcceptsKeysOfNewerConsulWithAWarning(t *testing.T) {
	for text, warning := range map[string]string{
		`http_config { read_timeout = "15m" }`:                 "read_timeout is ignored",
		`http_config { read_header_timeout = "10s" }`:          "limits.https_handshake_timeout",
		`http_config { write_timeout = "-1s" }`:                "write_timeout is ignored",
		`http_config { idle_timeout = "2m" }`:                  "idle_timeout is ignored",
		`disable_kv_key_validation = false`:                    "validation is ignored",
		`federation_state_anti_entropy_sync_interval = "5s"`:   "interval is ignored",
		`token_dirs = "/run/secrets"`:                          "token_dirs is ignored",
		`enable_xds_load_balancing = true`:                     "balancing is ignored",
		`feature_gates { bootstrap { a = true } }`:             "feature_gates is ignored",
		`telemetry { certificate { enabled = true } }`:         "certificate is ignored",
		`limits { grpc_max_conns_per_client = 100 }`:           "there is no gRPC API",
		`service { name = "a" ai { role = "b" } }`:             "ai is ignored",
		`services = [{ name = "a" ai { role = "b" } }]`:        "ai is ignored",
		`check { name = "a" ttl = "1m" namespace = "b" }`:      "namespace is ignored",
		`checks = [{ name = "a" ttl = "1m" partition = "b" }]`: "partition is ignored",

		`service { name = "a" check { ttl = "1m" namespace = "b" } }`:      "namespace is ignored",
		`service { name = "a" checks = [{ ttl = "1m" partition = "b" }] }`: "partition is ignored",

		`service { name = "a" ports = [{ port = 81 }, { port = 80 default = true }] }`: "set port to 80",
	} {
		t.Run(text, func(t *testing.T) {
			got := load(t, "-dev", "-hcl", text).Warnings
			if len(got) != 1 || !strings.Contains(got[0], warning) {
				t.Errorf("got the warnings %q, want one with %q", got, warning)
			}
		})
	}
}
