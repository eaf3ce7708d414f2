package options

import (
	"flag"
	"fmt"
)

// ignoredFlags are flags of Consul's agent that have no effect in berth.
var ignoredFlags = [][2]string{
	{"grpc-port", "there is no gRPC API"},
	{"grpc-tls-port", "there is no gRPC API"},
	{"primary-gateway", "there are no mesh gateways"},
	{"protocol", "the gossip protocol is chosen by the members"},
	{"segment", "there are no network segments"},
}

// AgentFlags defines the flags of `berth agent` on fs. They set src.
func AgentFlags(fs *flag.FlagSet, src *Sources) {
	src.flags(fs)
	src.InlineFlag(fs, "config", "inline YAML, JSON or HCL, applied after all files; repeatable")
	src.OverrideFlag(fs, "hcl", "like -config, but after all flags; repeatable")
	table().Flags(fs, &src.Sources, "flag")
	fs.Var(fs.Lookup("datacenter").Value, "dc", "same as -datacenter")
	for _, f := range ignoredFlags {
		fs.Func(f[0], "accepted and ignored: "+f[1], func(string) error {
			src.Warn(fmt.Sprintf("-%s is ignored: %s", f[0], f[1]))
			return nil
		})
	}
}

// RegistratorFlags defines gliderlabs' flags, and berth's additions to them, on fs. They set src.
func RegistratorFlags(fs *flag.FlagSet, src *Sources) {
	src.Registrator = true
	src.flags(fs)
	table().Flags(fs, &src.Sources, "rflag")
}

// flags defines the flags that both commands have.
func (s *Sources) flags(fs *flag.FlagSet) {
	s.FileFlags(fs)
	fs.BoolVar(&s.Dev, "dev", false, "run one in-memory server on the loopback address")
}
