package options

import (
	"cmp"
	"maps"
	"strings"
)

type group = map[string]any

// legacyDebug returns the members of DebugConfig that release ed0e246 had, with their JSON types.
// New options do not belong here: Debug shows them by their keys.
func (c *Config) legacyDebug() group {
	all := c.legacyAgent()
	maps.Copy(all, c.legacyCluster())
	maps.Copy(all, c.legacyAPI())
	return all
}

func (c *Config) legacyAgent() group {
	return group{
		"Dev":         c.Dev,
		"Warnings":    c.Warnings,
		"Files":       c.Files,
		"AutoReload":  c.Leave.AutoReload,
		"DNS":         c.legacyDNS(),
		"Registrator": c.legacyRegistrator(),
		"Node": group{
			"Name":              c.Node.Name,
			"ID":                c.Node.ID,
			"Datacenter":        c.Node.Datacenter,
			"PrimaryDatacenter": c.Node.PrimaryDatacenter,
			"Meta":              orEmpty(c.Node.Meta),
			"DataDir":           c.Node.DataDir,
			"PIDFile":           c.Node.PIDFile,
			"TaggedAddresses":   c.Node.TaggedAddresses,
			"TranslateWANAddrs": c.HTTP.TranslateWANAddrs,
		},
		"Checks": group{
			"ScriptsRemote":  c.Checks.EnableScriptChecks,
			"ScriptsLocal":   c.Checks.EnableScriptChecks || c.Checks.EnableLocalScriptChecks,
			"AgentTLS":       c.Checks.AgentTLS,
			"UpdateInterval": c.Checks.CheckUpdateInterval,
			"OutputMaxSize":  c.Checks.CheckOutputMaxSize,
			"DiscardOutput":  c.Checks.DiscardCheckOutput,
			"RemoteExec":     !c.Checks.NoRemoteExec,
		},
		"Log": group{
			"Level":          c.Log.Level,
			"JSON":           c.Log.JSON,
			"File":           c.Log.File,
			"RotateBytes":    c.Log.RotateBytes,
			"RotateDuration": c.Log.RotateDuration,
			"RotateMaxFiles": c.Log.RotateMaxFiles,
			"Syslog":         c.Log.Syslog,
			"SyslogFacility": c.Log.SyslogFacility,
		},
		"Telemetry": group{
			"Prefix":              c.Telemetry.Prefix,
			"FilterDefault":       c.Telemetry.FilterDefault,
			"AllowPrefixes":       c.Telemetry.Allowed(),
			"BlockPrefixes":       c.Telemetry.prefixes("-"),
			"PrometheusRetention": c.Telemetry.PrometheusRetention,
			"StatsdAddr":          c.Telemetry.StatsdAddr,
			"StatsiteAddr":        c.Telemetry.StatsiteAddr,
			"DogstatsdAddr":       c.Telemetry.DogstatsdAddr,
			"DisableHostname":     c.Telemetry.DisableHostname,
		},
		"Leave": group{
			"OnTerminate": c.Leave.OnTerminate,
			"OnInterrupt": !c.Leave.SkipOnInterrupt,
			"DrainTime":   c.Leave.DrainTime,
		},
	}
}

func (c *Config) legacyCluster() group {
	s := &c.Store
	key := ""
	if s.EncryptKey != "" {
		key = "hidden"
	}
	return group{
		"Server": group{
			"Enabled":         s.Server,
			"NonVoter":        s.NonVoter,
			"BootstrapExpect": s.BootstrapExpect,
		},
		"Addrs": group{
			"Bind":           c.Addrs.Bind,
			"Client":         c.Addrs.Client,
			"Advertise":      c.Addrs.Advertise,
			"AdvertiseWAN":   c.Addrs.AdvertiseWAN,
			"SerfLAN":        cmp.Or(s.Net.BindLAN, s.Net.BindAddr),
			"SerfWAN":        cmp.Or(s.Net.BindWAN, s.Net.BindAddr),
			"HTTP":           c.Addrs.HTTP,
			"HTTPS":          c.Addrs.HTTPS,
			"DNS":            c.Addrs.DNS,
			"DNSOptional":    c.Addrs.DNSOptional,
			"SerfLANAllowed": s.Net.AllowedLAN,
			"SerfWANAllowed": s.Net.AllowedWAN,
			"Unix":           c.HTTP.UnixSocket,
		},
		"Ports": c.Ports,
		"Join": group{
			"LAN":              s.Join.LAN,
			"WAN":              s.Join.WAN,
			"Interval":         s.Join.Interval,
			"IntervalWAN":      s.Join.IntervalWAN,
			"Max":              s.Join.Max,
			"MaxWAN":           s.Join.MaxWAN,
			"RejoinAfterLeave": s.RejoinAfter,
		},
		"Gossip": group{
			"Encrypt":              key,
			"VerifyIncoming":       !s.Gossip.TakeClear,
			"VerifyOutgoing":       !s.Gossip.SendClear,
			"KeyringFile":          !s.Gossip.NoKeyringFile,
			"Coordinates":          !s.NoCoordinates,
			"LAN":                  s.Gossip.LAN,
			"WAN":                  s.Gossip.WAN,
			"ReconnectTimeout":     s.ReconnectAfter,
			"ReconnectTimeoutWAN":  s.Gossip.ReconnectAfterWAN,
			"AdvertiseReconnectIn": s.Gossip.ReconnectIn,
		},
		"Raft": group{
			"Multiplier":        s.Raft.Multiplier,
			"SnapshotThreshold": s.Raft.SnapshotThreshold,
			"SnapshotInterval":  s.Raft.SnapshotInterval,
			"TrailingLogs":      s.Raft.TrailingLogs,
			"PreVote":           !s.Raft.NoPreVote,
			"SegmentSizeMB":     c.Cluster.SegmentSizeMB,
			"HoldTimeout":       s.HoldTimeout,
			"SessionTTLMin":     s.SessionTTLMin,
			"TombstoneTTL":      s.TombstoneTTL,
			"Autopilot":         c.Autopilot,
		},
	}
}

func (c *Config) legacyAPI() group {
	h, rpc := &c.HTTP, &c.Store.Limits
	return group{
		"ACL": group{"DefaultPolicy": c.ACL.DefaultPolicy},
		"TLS": group{"RPC": legacyTLS(c.TLS.RPC), "HTTPS": legacyTLS(c.TLS.HTTPS)},
		"HTTP": group{
			"BlockEndpoints":   h.BlockEndpoints,
			"AllowWriteFrom":   h.AllowWriteFrom,
			"Headers":          h.ResponseHeaders,
			"UseCache":         !h.NoCache,
			"MaxHeaderBytes":   h.Limits.MaxHeaderBytes,
			"DefaultQueryTime": h.DefaultQueryTime,
			"MaxQueryTime":     h.MaxQueryTime,
			"MaxStale":         h.DiscoveryMaxStale,
			"Debug":            h.Debug,
			"PrintableOnly":    !h.AllowUnprintable,
			"UI":               c.UI.Dir != "" || c.UI.Enabled != nil && *c.UI.Enabled,
			"UIDir":            c.UI.Dir,
		},
		"Limits": group{
			"HTTPMaxConns":     h.Limits.MaxConnsPerClient,
			"HTTPMaxConnsAll":  h.Limits.MaxConns,
			"HTTPSHandshake":   h.Limits.HandshakeTimeout,
			"KVMaxValueSize":   h.Limits.KVMaxValueSize,
			"TxnMaxReqLen":     h.Limits.TxnMaxRequestLen,
			"RPCHandshake":     rpc.Handshake,
			"RPCClientTimeout": rpc.ForwardTimeout,
			"RPCRate":          rpc.ForwardRate,
			"RPCMaxBurst":      rpc.ForwardBurst,
			"RPCMaxConns":      rpc.ConnsPerAddr,
			"RequestMode":      rpc.Mode,
			"ReadRate":         rpc.ReadRate,
			"WriteRate":        rpc.WriteRate,
		},
	}
}

func legacyTLS(t TLSConfig) group {
	var suites []string
	if t.CipherSuites != "" {
		suites = strings.Fields(strings.ReplaceAll(t.CipherSuites, ",", " "))
	}
	return group{
		"CAFile":               t.CAFile,
		"CAPath":               t.CAPath,
		"CertFile":             t.CertFile,
		"KeyFile":              t.KeyFile,
		"MinVersion":           t.MinVersion,
		"CipherSuites":         suites,
		"VerifyIncoming":       t.VerifyIncoming,
		"VerifyOutgoing":       t.VerifyOutgoing,
		"VerifyServerHostname": t.VerifyServerHostname,
	}
}

func (c *Config) legacyDNS() group {
	d, static := &c.DNS, c.DNS.Static
	static.Hosts, static.Addresses = orEmpty(static.Hosts), orEmpty(static.Addresses)
	return group{
		"Domain":        d.Zone.Domain,
		"AltDomain":     d.Zone.AltDomain,
		"AllowFrom":     d.Access.Allow,
		"DropRefused":   d.Access.Drop,
		"Reassert":      c.HostDNS.Reassert,
		"RateLimit":     d.Access.RRLPerSecond,
		"MaxConcurrent": d.Limits.Concurrent,
		"MaxPerClient":  d.Limits.PerClient,
		"MaxTCP":        d.Limits.TCPConns,
		"LogQueries":    d.QueryLog,
		"Static":        static,
		"Zone": group{
			"MaxStale":          d.Zone.MaxStale,
			"NodeTTL":           d.Zone.NodeTTL,
			"ServiceTTL":        d.Zone.ServiceTTL,
			"NegTTL":            d.Zone.NegTTL,
			"OnlyPassing":       d.Zone.OnlyPassing,
			"EmptyService":      d.Zone.EmptyService,
			"Truncate":          d.Zone.Truncate,
			"ARecordLimit":      d.Zone.ARecordLimit,
			"NodeMetaTXT":       d.Zone.NodeMetaTXT,
			"SRVWeightScale":    d.Zone.SRVWeightScale,
			"ShortNames":        !d.Zone.NoShortNames,
			"ShortNamesExclude": d.Zone.ShortNamesExclude,
			"Zones":             d.Zone.Zones,
		},
		"Forward": group{
			"Upstreams":    d.Forward.Upstreams,
			"ResolvConf":   d.Forward.ResolvConf,
			"Policy":       d.Forward.Policy,
			"Timeout":      d.Forward.Timeout,
			"SourcePorts":  []int{d.Forward.SourcePorts.Min, d.Forward.SourcePorts.Max},
			"Domains":      d.Forward.Domains,
			"LocalZones":   d.Forward.LocalZones,
			"BogusPriv":    !d.Forward.NoBogusPriv,
			"DomainNeeded": !d.Forward.NoDomainNeeded,
			"ForwardANY":   d.Forward.ForwardANY,
			"FilterAAAA":   d.Forward.FilterAAAA,
			"StopRebind":   d.Forward.StopRebind == "private",
			"LoopProbe":    !d.Forward.NoLoopProbe,
		},
		"Cache": group{
			"Entries": d.Cache.Entries,
			"Bytes":   d.Cache.Bytes,
			"MaxTTL":  d.Cache.MaxTTL,
			"MinTTL":  d.Cache.MinTTL,
			"MaxNeg":  d.Cache.MaxNeg,
			"Stale":   d.Cache.StaleFor,
		},
	}
}

func (c *Config) legacyRegistrator() group {
	r := &c.Registrator
	mode := r.AddressMode
	if r.Internal {
		mode = "internal"
	}
	return group{
		"Enabled": r.Enabled,
		"Profile": r.Profile,
		"Names": group{
			"Explicit":          r.Explicit,
			"Tags":              r.Tags,
			"Constraint":        r.Constraint,
			"DefaultName":       r.DefaultName,
			"NamePortSuffix":    r.NamePortSuffix,
			"EnvMeta":           r.EnvMeta,
			"AllowCustomID":     r.AllowCustomID,
			"AllowNames":        r.AllowNames,
			"AutoTags":          r.AutoTags,
			"AllowTagTemplates": r.AllowTagTemplates,
			"Kubernetes":        r.Kubernetes,
		},
		"Addrs": group{
			"IP":              r.IP,
			"Internal":        r.Internal,
			"IPFromContainer": r.IPFromContainer,
			"UseIPFromLabel":  r.UseIPFromLabel,
			"Mode":            mode,
			"Networks":        r.Networks,
			"Family":          r.AddressFamily,
			"Loopback":        r.Loopback,
			"HostModePorts":   r.HostModePorts,
			"AllBindings":     r.AllBindings,
		},
		"Health": group{
			"Docker":            r.DockerHealth,
			"Starting":          r.HealthStarting,
			"AllowScriptChecks": r.AllowScriptChecks,
			"AllowExecChecks":   r.AllowExecChecks,
			"AllowTemplateHTTP": r.AllowTemplateHTTP,
			"AllowTargets":      r.AllowForeignTargets,
		},
		"Runs": group{
			"Resync":           r.Resync,
			"FullInspect":      r.FullInspect,
			"Deregister":       r.Deregister,
			"DeregisterOnStop": r.DeregisterOnStop,
			"Drain":            r.Drain,
			"DeadTTL":          r.DeadTTL,
			"RestartGrace":     r.RestartGrace,
			"FlapDamping":      r.FlapDamping,
			"LeaveOnExit":      r.LeaveOnExit,
		},
		"Docker": group{
			"Endpoint":  r.Engine,
			"TLSCA":     r.EngineTLS.CA,
			"TLSCert":   r.EngineTLS.Cert,
			"TLSKey":    r.EngineTLS.Key,
			"TLSVerify": !r.EngineTLS.SkipVerify,
		},
	}
}

// orEmpty makes a nil map {} in JSON instead of null.
func orEmpty[V any](m map[string]V) map[string]V {
	if m == nil {
		return map[string]V{}
	}
	return m
}
