package options

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"berth/internal/config"
	"berth/internal/testkit/testutil"
)

var update = flag.Bool("update", false, "write docs/reference/config.md and the golden file")

// golden is a case of testdata/config.txt: a name behind ###, a command line behind $, variables behind %, and the rest is
// a configuration file.
type golden struct {
	name, file string
	args       []string
	environ    []string
}

func goldenCases(t testing.TB) (all []golden) {
	text, err := os.ReadFile("testdata/config.txt")
	testutil.NoError(t, err)
	for _, body := range strings.Split("\n"+string(text), "\n### ")[1:] {
		var c golden
		c.name, body, _ = strings.Cut(body, "\n")
		for line := range strings.Lines(body) {
			if rest, ok := strings.CutPrefix(line, "$ "); ok {
				c.args = strings.Fields(rest)
			} else if rest, ok := strings.CutPrefix(line, "% "); ok {
				c.environ = append(c.environ, strings.TrimSuffix(rest, "\n"))
			} else {
				c.file += line
			}
		}
		all = append(all, c)
	}
	return all
}

// TestGolden_Configurations loads each case and compares problems, warnings and what the parts of the agent get with
// testdata/config.golden. Of the values only those are shown that differ from the first case's.
func TestGolden_Configurations(t *testing.T) {
	var got strings.Builder
	var base map[string]string
	for _, c := range goldenCases(t) {
		fmt.Fprintf(&got, "### %s\n", c.name)
		values := c.load(t, &got)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if old, ok := base[key]; !ok || values[key] != old {
				fmt.Fprintf(&got, "%s: %s\n", key, values[key])
			}
		}
		if base == nil {
			base = values
		}
	}
	if *update {
		testutil.NoError(t, os.WriteFile("testdata/config.golden", []byte(got.String()), 0o600))
	}
	want, err := os.ReadFile("testdata/config.golden")
	testutil.NoError(t, err)
	wanted, now := strings.Split(string(want), "\n"), strings.Split(got.String(), "\n")
	name := ""
	for i := range min(len(wanted), len(now)) {
		if strings.HasPrefix(wanted[i], "### ") {
			name = wanted[i]
		}
		if wanted[i] != now[i] {
			t.Fatalf("%s, line %d:\ngot  %s\nwant %s", name, i+1, now[i], wanted[i])
		}
	}
	testutil.Equal(t, len(now), len(wanted))
}

// load writes problems and warnings to out and returns the values.
func (c golden) load(t *testing.T, out io.Writer) map[string]string {
	dir := t.TempDir()
	show := func(kind, text string) {
		fmt.Fprintf(out, "%s: %s\n", kind, strings.ReplaceAll(text, dir+"/", ""))
	}
	src := Sources{Host: oneNIC}
	fs := flag.NewFlagSet("agent", flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	if len(c.args) > 0 && c.args[0] == "registrator" {
		c.args = c.args[1:]
		RegistratorFlags(fs, &src)
	} else {
		AgentFlags(fs, &src)
	}
	if err := fs.Parse(c.args); err != nil {
		show("flags", err.Error())
		return nil
	}
	src.Environ = c.environ
	if c.file != "" {
		path := filepath.Join(dir, "c.yaml")
		testutil.NoError(t, os.WriteFile(path, []byte(c.file), 0o600))
		src.Files = append(src.Files, path)
	}
	cfg, err := Load(src)
	if err == nil {
		err = cfg.CheckDefinitions(false)
	}
	if err != nil {
		problems := []string{err.Error()}
		if all := new(config.Error); errors.As(err, &all) {
			problems = all.Problems
		}
		for _, p := range problems {
			show("problem", p)
		}
		return nil
	}
	for _, w := range cfg.Warnings {
		show("warning", w)
	}
	values := map[string]string{}
	for key, v := range effective(cfg) {
		values[key] = valueText(reflect.ValueOf(v))
	}
	return values
}

// valueText is a value without its type.
func valueText(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Invalid:
		return ""
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return ""
		}
		return valueText(v.Elem())
	case reflect.Slice, reflect.Map:
		var list []string
		if v.Kind() == reflect.Map {
			for it := v.MapRange(); it.Next(); {
				list = append(list, fmt.Sprintf("%v = %s", it.Key(), valueText(it.Value())))
			}
			slices.Sort(list)
		} else {
			for i := range v.Len() {
				list = append(list, valueText(v.Index(i)))
			}
		}
		return "[" + strings.Join(list, ", ") + "]"
	case reflect.Struct:
		if s, ok := v.Interface().(fmt.Stringer); ok {
			return s.String()
		}
		var list []string
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				list = append(list, v.Type().Field(i).Name+" "+valueText(v.Field(i)))
			}
		}
		return "{" + strings.Join(list, ", ") + "}"
	}
	return fmt.Sprint(v)
}

// effective are the values that the parts of an agent get, by key.
func effective(c *Config) map[string]any {
	all, debug := table().Show(c), c.Debug()
	for _, name := range []string{
		"DNSAddrs", "HTTPAddrs", "HTTPSAddrs", "DNSPort", "HTTPPort", "HTTPSPort", "ServerPort", "SerfPortLAN", "SerfPortWAN",
		"AdvertiseAddrLAN", "AdvertiseAddrWAN", "SerfAdvertiseAddrLAN", "SerfAdvertiseAddrWAN", "Bootstrap", "BootstrapExpect",
		"ServerMode", "NodeName", "Datacenter", "DataDir", "DevMode",
	} {
		all["DebugConfig."+name] = debug[name]
	}
	maps.Copy(all, map[string]any{
		"tagged addresses of the node": c.Checks.TaggedAddresses, "script checks of files": c.Checks.EnableScriptChecks || c.Checks.EnableLocalScriptChecks,
		"watches": c.Definitions.Watches, "metrics allowed": c.Telemetry.Allowed(), "metrics blocked": c.Telemetry.Blocked(),
		"bind_addr": c.Store.Net.BindAddr, "advertise_addr": c.Store.Net.AdvertiseAddr, "advertise_addr_wan": c.Store.Net.AdvertiseAddrWAN,
		"serf_lan": c.Store.Net.BindLAN, "serf_wan": c.Store.Net.BindWAN,
		"dns addresses": c.DNS.Addrs, "dns addresses where free": c.DNS.OptionalAddrs,
		"http addresses": c.HTTP.Addrs, "https addresses": c.HTTP.TLSAddrs, "web UI": *cmp.Or(c.UI.Enabled, new(bool)) || c.UI.Dir != "",
		"node's IPv4 address": c.Registrator.NodeAddress(), "node has an IPv6 address": c.Registrator.NodeAddress6 != nil,
		"autopilot": c.Autopilot, "gossip_lan": c.Store.Gossip.LAN, "gossip_wan": c.Store.Gossip.WAN,
		"dns_config.upstreams": c.DNS.Forward.Domains, "dns_config.static.srv": c.DNS.Static.SRVs, "dns_config.static.hosts": c.DNS.Static.Hosts,
		"dns_config.static.addresses": c.DNS.Static.Addresses, "dns_config.static.txt": c.DNS.Static.TXTs,
		"encrypt": c.Store.EncryptKey, "services": c.Definitions.Services, "checks": c.Definitions.Checks,
		"tls.internal_rpc": c.TLS.RPC, "tls.https": c.TLS.HTTPS,
	})
	return all
}
