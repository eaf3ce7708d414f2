package problems

// The kinds that a Source finds on its own agent. `berth health` shows them too.
var (
	KindDockerUnreachable = declare("docker-unreachable", row{severity: Critical, public: true,
		what:      "Docker on $node is unreachable",
		remedy:    dockerRemedy,
		openWhile: "an agent cannot reach its engine"})
	// Unlike an engine that is down, this lasts, and containers run meanwhile without being registered.
	KindDockerDenied = declare("docker-unreachable/denied", row{severity: Critical, unhealthy: true, public: true,
		what:   "Docker on $node is unreachable",
		remedy: dockerRemedy})
	KindNetworksUnknown = declare("networks-unknown", row{severity: Warning, public: true,
		what:      "The Docker networks of $node are not known",
		remedy:    "Let berth on that host read /networks of Docker's API.",
		openWhile: "a [socket proxy](trust.md#the-engines-socket) denies the list of networks"})
	KindDockerRestart = declare("docker-restart", row{severity: Warning, public: true,
		what: "Containers on $node do not ask berth yet",
		openWhile: "containers cannot [inherit berth from the host](host-dns.md#docker), and Docker or they have not " +
			"restarted since `berth host install`"})
	KindPort53 = declare("port-53", row{severity: Warning, public: true,
		what: "berth on $node lacks port 53",
		openWhile: "berth [leaves port 53](host-dns.md#port-53) to another program or cannot bind it, and `ports.dns` is " +
			"not set"})
	KindUpstreamsMissing = declare("upstreams-missing", row{severity: Warning, public: true,
		what:      "berth on $node cannot read the host's upstreams",
		remedy:    "Do what the reason says, and create the agent's container again.",
		openWhile: "an agent's container lacks the file that names the host's DNS servers"})
	KindHostDNS = declare("host-dns", row{severity: Critical,
		what:      "Programs on $node do not reach berth's DNS",
		remedy:    "Do what the reason says. `sudo berth host doctor` on that host shows each test.",
		openWhile: "after `berth host install`, lookups no longer reach berth first"})
	KindHostCatalog = declare("host-dns/catalog", row{severity: Critical,
		what: "berth's DNS on $node does not resolve services"})
	KindContainerDNS = declare("host-dns/containers", row{severity: Critical,
		what: "Containers on $node do not reach berth's DNS"})
	KindHostSettings = declare("host-settings", row{severity: Warning,
		what:   "The resolver settings of $node need a repair",
		remedy: "Do what the reason says.",
		openWhile: "resolv.conf names a new server to which berth does not forward, or the installation is " +
			"[changed or outdated](#what-only-the-host-itself-shows)"})
	KindDNSOverTLS = declare("dns-over-tls", row{severity: Warning,
		what:   "berth on $node bypasses DNS over TLS",
		remedy: "Remove recursors from the configuration on that host, and run `berth reload`.",
		openWhile: "systemd-resolved has [`DNSOverTLS`](host-dns.md#systemd-resolved), and berth was installed without " +
			"it"})
	KindSearchDomain = declare("search-domain", row{severity: Warning,
		what: "A Compose project's names on $node can lead to another application",
		openWhile: "an earlier release's install has left [`service.consul` in the search list](older-releases.md) of a host " +
			"with Docker"})
	KindFailoverDenied = declare("failover-denied", row{severity: Warning,
		what:      "DNS on $node cannot read a failover datacenter",
		remedy:    "Create a token without -local, and run `berth acl set-agent-token dns` with it on that host.",
		openWhile: "a [failover](datacenters.md#failover) datacenter refuses an agent's token for DNS"})
	KindStaleReplica = declare("stale-replica", row{severity: Warning, unhealthy: true, public: true,
		what:      "$node answers from a stale copy of the catalog",
		remedy:    "Run `berth health` on that host, and check that it reaches the servers' port (ports.server).",
		openWhile: "an agent lags, or its host responds but its report to the leader is 10 s overdue"})
	KindLeft = declare("left", row{severity: Critical, unhealthy: true, public: true,
		what:      "$node is out of its cluster",
		openWhile: "this host [has left](membership.md#stop-leave-and-return) or was removed, and its agent runs"})
	KindWANJoin = declare("wan-join", row{severity: Warning,
		what: "The WAN join of $node fails",
		remedy: "Start those servers, and open their WAN port (ports.serf_wan, 8302 by default) for TCP and UDP in " +
			"both directions. If the addresses are wrong, correct retry_join_wan on that host and restart berth.",
		openWhile: "`retry_join_wan` has led to no other datacenter for 30 s"})
	KindWANKey = declare("wan-join/key", row{severity: Warning,
		what: "The WAN join of $node fails",
		remedy: "Each `berth init` makes a cluster with a key of its own: set up the new datacenter with `berth init " +
			"-join TOKEN -datacenter NAME` instead. Datacenters that are configured by hand need the same encrypt key."})
	KindCertificate = declare("certificate", row{severity: Critical, unhealthy: true, public: true,
		what:      "$node has no valid host certificate",
		openWhile: "an agent's [certificate](trust.md#host-certificates) is missing, revoked, refused, or for another name"})
	KindTLSExpiry = declare("tls-expiry", row{severity: Warning,
		what:      "A TLS certificate of $node expires soon",
		remedy:    expiryRemedy,
		openWhile: "a [certificate in `tls`](by-hand.md#renew-a-certificate) expires within 30 days; critical once it has expired"})
	KindTLSExpired = declare("tls-expiry/expired", row{severity: Critical,
		what:   "A TLS certificate of $node has expired",
		remedy: expiryRemedy})
	KindCAExpiry = declare("tls-ca-expiry", row{severity: Warning,
		what:      "A certificate authority of $node expires soon",
		remedy:    expiryRemedy,
		openWhile: "an [issuer or authority in `tls`](by-hand.md#renew-a-certificate) expires within 30 days; critical once it has expired"})
	KindCAExpired = declare("tls-ca-expiry/expired", row{severity: Critical,
		what:   "A certificate authority of $node has expired",
		remedy: expiryRemedy})
	KindOutsideGossip = declare("outside-gossip", row{severity: Critical, unhealthy: true, public: true,
		what:      "The server $node is in raft, but not in gossip",
		openWhile: "a server has a leader, but for 30 s no other server in gossip"})
	KindRolledBack = declare("rolled-back", row{severity: Critical, unhealthy: true, public: true,
		what:      "The server $node has an older roster than its clients",
		openWhile: "the leader has lost changes of keys or members, as with an old copy of its disk"})
	KindHistorySetAside = declare("history-set-aside", row{severity: Critical, public: true,
		what: "$node has set aside writes that the other servers lack",
		remedy: "An old copy of a data directory was probably put back. Get what is missing as \"Servers have " +
			"diverged\" in docs/reference/repairs.md describes, then remove that directory.",
		openWhile: "a server has [given up committed writes](repairs.md#a-server-has-set-writes-aside) that the leader " +
			"lacks"})
	KindExportPending = declare("export-pending", row{severity: Warning, remedy: ExportRemedy,
		what:      "The former data of $node is not exported",
		openWhile: "the [export](repairs.md#what-is-saved) of a server's former data has failed or was interrupted"})
	KindReadOnly = declare("read-only", row{severity: Critical, unhealthy: true, public: true,
		what:      "The server $node only answers from its files",
		openWhile: "a server's `data_dir` is on a read-only file system"})
	KindDiskFull = declare("disk-full", row{severity: Warning,
		what:      "The disk of $node is nearly full",
		remedy:    "Free some space. A server with a full disk takes no writes.",
		openWhile: "`data_dir` has under 128 MiB free, or under both 5 % and 5 GiB"})
	KindInMemory = declare("data-in-memory", row{severity: Warning, advice: true,
		what:   "The data of $node will not outlast a boot",
		remedy: InMemoryRemedy + " If that is intended, run `berth doctor -dismiss $id`.",
		openWhile: "a server, or a host of `berth init`, has `data_dir` or zz-init.yaml [in memory](platforms.md#unraid), outside /tmp; " +
			"`berth doctor` still exits with 0"})
	KindOverload = declare("overload", row{severity: Warning,
		what: "$node refuses or delays work at a limit",
		remedy: "Stop what uses up the limit, or do what the reason says and restart berth on that host. The " +
			"problem closes after a minute without overload.",
		openWhile: "a [limit](limits.md#overload) was hit in the last minute"})
	KindOpenAPI = declare("open-api", row{severity: Warning, dismissible: true,
		what: "Other hosts can write to the API of $node without a token",
		remedy: "Require a token for writes (docs/security.md#access-control). Or on that host set addresses.http to 127.0.0.1, " +
			"or http_config.allow_write_http_from to [127.0.0.0/8], and restart berth. If you trust all who reach " +
			"it, run `berth doctor -dismiss $id`.",
		openWhile: "other hosts can [write to an agent's API](api-access.md#an-api-that-is-open-to-other-hosts) without a token"})
	KindBackupFailed = declare("backup-failed", row{severity: Warning,
		what:      "The scheduled backup on $node failed",
		remedy:    "Correct what the reason names. The backup is tried again every minute.",
		openWhile: "the scheduled backup fails"})
	KindReloadFailed = declare("reload-failed", row{severity: Warning,
		what:      "The configuration of $node was not reloaded",
		remedy:    "Correct what the reason names, or what `berth validate /etc/berth` finds on that host, and reload.",
		openWhile: "a changed configuration or hosts file is refused"})
	KindNotificationFailed = declare("notification-failed", row{severity: Warning,
		what:      "$node cannot deliver notifications",
		remedy:    "Check the receiver, and the notify options on that host. Delivery is tried again.",
		openWhile: "a [notification](../operations.md#notifications) cannot be delivered"})
)

const routeRemedy = "Repair the proxy's route or certificate, or the application if the status is its own. The host asks " +
	"again within a minute. `berth domain list` shows all such names."

// The kinds of services and containers.
var (
	KindServiceDown = declare("service-down", row{severity: Critical, topic: "service",
		what:      "$service is down: no instance is healthy",
		remedy:    instancesRemedy,
		openWhile: "checks fail, and no instance is healthy"})
	KindServiceDegraded = declare("service-degraded", row{severity: Warning, topic: "service",
		what:      "$service is degraded",
		remedy:    instancesRemedy,
		openWhile: "checks fail or warn, but some instance is healthy"})
	KindOnBackups = declare("on-backups", row{severity: Warning,
		what:      "$service runs on its backups",
		remedy:    "Repair or start a regular instance, and the name returns to it. `berth explain $service` has more.",
		openWhile: "only a service's [backup instances](../names.md#a-backup-instance) are healthy"})
	KindFailedOver = declare("failed-over", row{severity: Warning,
		remedy: "Repair or start an instance here, and the name returns to it. `berth explain $service` has more.",
		openWhile: "a service with a [failover](datacenters.md#failover) has no healthy instance here; critical " +
			"if no other datacenter confirms one"})
	kindNoFailover = declare("failed-over/nowhere", row{severity: Critical,
		what: "$service cannot fail over",
		remedy: "Repair or start an instance in one of these datacenters. If the service is gone for good, run " +
			"`berth failover -remove $service`."})
	KindFailoverUnavailable = declare("failover-unavailable", row{severity: Warning,
		what: "$service has nowhere to fail over to",
		remedy: "Repair or start an instance there, or the connection: `berth failover` shows each datacenter. The " +
			"problem closes within a minute. To end the failover, run `berth failover -remove $service`.",
		openWhile: "a service is healthy here, but none of its [failover](datacenters.md#failover) " +
			"datacenters has confirmed a healthy instance for 2 minutes"})
	KindRouteBroken = declare("route-broken", row{severity: Critical,
		what:      "The proxy on $node no longer serves $service",
		remedy:    routeRemedy,
		openWhile: "a name in proxy labels [fails its proof](domains.md#when-a-route-breaks) on each host that it leads to"})
	KindRouteLost = declare("route-lost", row{severity: Warning, advice: true,
		what:      "The proxy on $node no longer serves $service",
		remedy:    routeRemedy,
		openWhile: "a host fails a name's proof while another passes it, or the proof of a path or a wildcard fails"})
	KindRouteCertificate = declare("route-certificate", row{severity: Warning, advice: true,
		what:      "The proxy on $node will soon lack a certificate for $service",
		remedy:    "Renew it, or read in the proxy's log why that fails. `berth domain add` with the domain makes the hosts look again.",
		openWhile: "the certificate of such a name is in the last tenth of its life"})
	KindRouteUnproven = declare("route-unproven", row{severity: Warning, advice: true, note: true,
		what:      "The proxy on $node has not served $service",
		remedy:    "Repair the proxy's route: `berth domain list` shows all such names. If the name works, run `berth doctor -dismiss $id`.",
		openWhile: "a name in proxy labels has never passed its [proof](../domain.md#proof) on a host, and is not left alone; a [note](#notes)"})
	KindDNSMeta = declare("dns-meta", row{severity: Warning,
		what:   "$service has a wrong DNS setting",
		remedy: "Correct the instance's metadata, or its SERVICE_DNS_ label or variable.",
		openWhile: "[`dns_backup`, `dns_prefer` or `dns_limit`](labels.md#keys) is misspelt or has a wrong value, or " +
			"instances disagree about the last two, or a [device](devices.md) lacks one of its `hosts`"})
	kindHostRefused = declare("dns-meta/hosts", row{severity: Warning,
		what:   "$service lacks one of its host names",
		remedy: "Remove that cause, or register the service again without the name."})
	kindDNSMetaDiffers = declare("dns-meta/differs", row{severity: Warning,
		what: "The instances of $service disagree about a DNS setting",
		remedy: "Give all instances the same value. Until then, one instance sets it for the whole service, and the " +
			"smallest limit wins."})
	KindCrash = declare("crash", row{severity: Warning,
		what:      "Container $container crashed on $node",
		remedy:    crashRemedy,
		openWhile: "a service's container has [crashed](#crashes) or failed to start"})
	kindFailedStart = declare("crash/start", row{severity: Warning,
		what:   "Container $container failed to start on $node",
		remedy: "Repair what Docker's error names. " + crashRemedy + " Try `docker start $container` on $node."})
	KindServiceLost = declare("service-lost", row{severity: Warning, dismissible: true,
		what:      "$node has lost the registration of $service",
		remedy:    "If you no longer need it there, run `berth doctor -dismiss $id`.",
		openWhile: "a host lacks a service that the API had registered before it [lost its data](../recovery.md#register-devices-again)"})
	KindMisspeltLabel = declare("misspelt-label", row{severity: Warning, topic: "container",
		what:      "Container $container has a misspelt label (on $node)",
		remedy:    labelRemedy,
		openWhile: "a label is misspelt"})
	KindIgnoredLabel = declare("ignored-label", row{severity: Warning, topic: "container",
		what:      "A label of container $container has no effect (on $node)",
		remedy:    labelRemedy,
		openWhile: "a label has no effect"})
	KindUnregistered = declare("unregistered", row{severity: Warning, topic: "container",
		what:      "Container $container is not registered as $service (on $node)",
		openWhile: "a container asks for a name and does not get it"})
	KindOverdue = declare("deregistered", row{severity: Warning, topic: "container",
		what:      "Container $container keeps failing its check (on $node)",
		remedy:    "Repair the container. It is registered again when the check passes. Try `docker logs $container` on $node.",
		openWhile: "a container's check has failed beyond `SERVICE_CHECK_DEREGISTER_AFTER`"})
	KindNameCollision = declare("name-collision", row{severity: Warning, topic: "collision",
		what: "The unlabelled container $container has joined the service $service (on $node)",
		remedy: "Give the container a SERVICE_NAME of its own, or SERVICE_IGNORE=true. With registrator.explicit: " +
			"true a host registers only labelled containers.",
		openWhile: "an unlabelled container joins a named service, or hides a name in the search domains (checked " +
			"every 10 minutes)"})
	KindAddressOverlap = declare("address-overlap", row{severity: Warning, topic: "overlap",
		what:   "$service has addresses that only their own host can reach",
		remedy: "`berth explain $service` shows what a host gets.",
		openWhile: "DNS on some host [withholds](addresses.md) a service's container addresses, " +
			"because its own networks have that range"})
	KindMisspelt = declare("misspelt-name", row{severity: Warning,
		remedy:    "Correct the name in the container's configuration, or register a service with it.",
		openWhile: "a container keeps asking for a name that is close to a service's"})
	KindProjectName = declare("project-name", row{severity: Warning,
		openWhile: "a Compose project has a name that another application has registered, and berth [cannot guard " +
			"it](addresses.md#names-in-a-compose-project) with that project's DNS settings"})
)

// The kinds of hosts, as seen from outside their agents.
var (
	KindHostSilent = declare("host-silent", row{severity: Critical, topic: "host",
		what:      "Host $node does not answer",
		remedy:    "Start the host or its agent, or repair its network. " + absentRemedy,
		openWhile: "gossip has marked a host failed, or its report is 10 s overdue and it accepts no connection of the leader"})
	KindHostMissing = declare("host-missing", row{severity: Warning, topic: "host",
		what: "Host $node is missing",
		openWhile: "a [member](membership.md#stop-leave-and-return) has been stopped for 5 minutes, or neither gossip nor " +
			"the catalog has it"})
	KindTwoClusters = declare("two-clusters", row{severity: Critical, topic: "host",
		what: "There are two clusters: $node has started its own",
		openWhile: "another cluster's server has the address of one of this cluster's, as after " +
			"[a second `berth init`](repairs.md#a-server-was-set-up-again); both sides report it"})
	KindSecondCluster = declare("two-clusters/second", row{severity: Critical,
		what: "There are two clusters: $node is also expected in another",
		remedy: "If that cluster still has servers, run `berth init -join TOKEN -server` on this host, with a token from " +
			"`berth join-token create` on one of them; to stay apart, run `berth remove` for this host there. " +
			"If they are lost, run `berth recover FILE` here with their backup, or `berth init -join TOKEN` on the hosts that call."})
	KindHostCheck = declare("host-check", row{severity: Warning, topic: "host",
		what:      "A check of host $node does not pass",
		remedy:    "Repair the host. While the check is critical, DNS leaves out its instances.",
		openWhile: "a node check does not pass"})
	kindHostShutDown = declare("host-check/shut-down", row{severity: Warning, topic: "host",
		what:   "Host $node is shut down",
		remedy: "Start the host, and its instances return. " + absentRemedy})
	KindUDPBlocked = declare("udp-blocked", row{severity: Warning,
		what:      "UDP is blocked between $node and other hosts",
		remedy:    "Open the gossip port (ports.serf_lan, 8301 by default) for UDP in both directions.",
		openWhile: "8 gossip probes within 30 s worked only over TCP"})
	KindTCPBlocked = declare("tcp-blocked", row{severity: Warning,
		what: "New connections between $node and other hosts fail",
		remedy: "Check the route between them, open the gossip port (ports.serf_lan, 8301 by default) for TCP in both " +
			"directions, and look for `nf_conntrack: table full` in the kernel's log. Meanwhile DNS may omit the instances at the other end.",
		openWhile: "gossip has a host as alive, but for 30 s another host has not reached its gossip port at all, or " +
			"[has lost TCP to it](failures.md#failed-hosts)"})
	KindClonedNetwork = declare("cloned-network", row{severity: Warning,
		what: "$node has a copy of another host's Docker network",
		remedy: "On one of the hosts, remove that network and create it again: `docker compose down`, then `docker " +
			"compose up -d`.",
		openWhile: "two hosts have a Docker network with the same ID, because [a machine was " +
			"cloned](repairs.md#this-host-is-a-clone)"})
	KindFirewall = declare("firewall", row{severity: Warning,
		what: "Containers on $node cannot reach services on that host",
		openWhile: "a [firewall](firewalls.md) keeps containers from berth or from services on their host; " +
			"only `berth doctor` as root on that host finds it"})
	KindFirewallOutput = declare("firewall/output", row{severity: Critical,
		what: "The firewall of $node blocks its own DNS queries"})
	KindFirewallDNS = declare("firewall/dns", row{severity: Critical,
		what: "Containers on $node have no DNS"})
)

// The kinds of a whole datacenter.
var (
	KindConverting = declare("converting", row{severity: Warning,
		what:      "The conversion to host certificates is not finished",
		remedy:    "Run `berth operator certificates enable` again: it names the hosts that it waits for.",
		openWhile: "a [conversion](by-hand.md#convert-a-cluster) has begun, and has not ended"})
	KindRemoving = declare("removing", row{severity: Warning,
		openWhile: "a [removal](../operations.md#retire-a-host) has revoked a certificate, and not rotated the keys"})
	KindNoLeader = declare("no-leader", row{severity: Critical, unhealthy: true, public: true,
		what: "Datacenter $datacenter has no leader: nothing can be written",
		remedy: "Start the servers that are down: more than half must run and reach each other. " + SilentServers +
			" on a server that is left, or else on any host. If the " +
			"cluster was already recovered, `berth health` says how this host returns.",
		openWhile: "this agent reaches no leader, and lists only what it knows"})
	kindCutOff = declare("no-leader/cut-off", row{severity: Critical,
		what: "An agent of $datacenter reaches no leader, although gossip shows most servers alive",
		remedy: "Check that the servers run, and that all agents reach their port (ports.server, 8300 by default). " +
			"Run `berth health` on each server."})
	kindVoteless = declare("no-leader/vote", row{severity: Critical,
		what:   "Datacenter $datacenter has no leader: too few of the running servers have a vote",
		remedy: "Start the servers that are down: only a leader can give a server its vote. " + SilentServers + " on a server that has a vote."})
	kindUnwritable = declare("no-leader/disk", row{severity: Critical,
		what:   "Datacenter $datacenter has no leader: a server's disk is full or read-only",
		remedy: UnwritableRemedy})
	KindDiverged = declare("diverged", row{severity: Critical, unhealthy: true, public: true,
		what: "The servers' data have diverged",
		remedy: "Restart no server yet. Run `berth operator raft verify`, and see \"Servers have diverged\" in " +
			"docs/reference/repairs.md.",
		openWhile: "[the servers' data differ](repairs.md#servers-have-diverged)"})
	KindCluster = declare("cluster", row{severity: Critical, unhealthy: true, public: true,
		remedy: "Follow the steps above; docs/reference/by-hand.md#when-two-clusters-meet has more.",
		openWhile: "[old servers have returned](repairs.md#old-servers-have-returned) after a recovery, another cluster's " +
			"servers have joined, a server stays uncompared, a datacenter was replaced, or agents are too old for the ACLs"})
	KindFork = declare("cluster/fork", row{severity: Critical, unhealthy: true, public: true})
	// The other side is only hosts that this cluster does not list.
	KindForkClaimed = declare("cluster/fork-claimed", row{severity: Critical, public: true})
	KindACLConflict = declare("acl-conflict", row{severity: Critical,
		openWhile: "a [former primary datacenter](repairs.md#the-former-primary-datacenter-returns) has returned with ACLs of its own"})
	KindNoFailureTolerance = declare("no-failure-tolerance", row{severity: Warning,
		what:      "Datacenter $datacenter has no failure tolerance",
		remedy:    "Add a third server. `berth operator autopilot state` shows the servers.",
		openWhile: "there are only two servers, too many lag, or a vote belongs to no host; a lone server is fine"})
	KindNoVote = declare("no-vote", row{severity: Warning, advice: true, note: true,
		what:      "The server $node has no vote",
		remedy:    "If this lasts, run `berth health` there.",
		openWhile: "a server other than a read replica runs without a vote, except in its first 30 s in raft; a [note](#notes)"})
	KindStrayVote = declare("stray-vote", row{severity: Warning, advice: true, note: true,
		what:      "Datacenter $datacenter has a vote without a server",
		openWhile: "a vote belongs to no host, and some failure tolerance is left; a [note](#notes)"})
	KindMixedVersions = declare("mixed-versions", row{severity: Warning,
		what:      "Datacenter $datacenter runs several versions of berth",
		remedy:    "Finish the upgrade. `berth members` shows each agent's version.",
		openWhile: "agents run [different versions](older-releases.md#mixed-versions)"})
	KindWeakerACLs = declare("weaker-acls", row{severity: Critical,
		remedy: "Give all servers of the weaker datacenter the other's acl.enabled, acl.default_policy, acl.dry_run " +
			"and primary_datacenter, and restart them. Then rotate the gossip key, as docs/reference/by-hand.md describes.",
		openWhile: "one of two federated datacenters has ACLs off, or lacks the other's default deny"})
	KindUnreachable = declare("datacenter-unreachable", row{severity: Critical,
		what:      "The problems of datacenter $datacenter cannot be read",
		remedy:    unreachableRemedy + "retire it with `berth remove -datacenter $datacenter` on a server here.",
		openWhile: "another datacenter's list cannot be read"})
	kindPrimaryUnreachable = declare("datacenter-unreachable/primary", row{severity: Critical,
		what:   "The problems of datacenter $datacenter cannot be read",
		remedy: unreachableRemedy + "run `berth recover` on a server here, which makes this datacenter the primary one."})
)

// InMemoryRemedy is also printed by `berth init`.
const InMemoryRemedy = "Move berth's directories to a disk. With berth's Compose file, set BERTH_ROOT as " +
	"docs/reference/platforms.md#unraid shows."

// SilentServers is the advice about servers that do not respond. Silence does not show that they are lost, and a recovery
// beside servers that run forks the cluster.
const SilentServers = "If they run at new addresses, run `berth join ADDRESS` here, with a server's address. " +
	"Only if you know that they or their data are lost for good, run `berth recover`"

const (
	absentRemedy = "If it runs at a new address, run `berth join ADDRESS` there, with a server's address. " +
		"Only if you know that it is gone for good, run `berth remove $node` on a server of its datacenter."
	unreachableRemedy = "Start its servers or repair the link: run `berth members -wan` here, and `berth doctor` on " +
		"one of its servers. If they have new addresses, run `berth join -wan ADDRESS` on a server here. " +
		"Only if you know that all are lost for good, run `berth recover FILE` with a backup on a host there, or else "
	dockerRemedy = "Repair what the reason names, or look at `systemctl status docker` on that host. " +
		"Until Docker answers, the containers that still run stay registered as they were."
	instancesRemedy = "Repair the instances: `berth instances $service` lists them."
	crashRemedy     = "Start or replace the container, or run `berth doctor -dismiss $id`."
	expiryRemedy    = "Put a renewed certificate into that file, and run `berth reload` on that host, or send its agent SIGHUP."
	labelRemedy     = "Correct the label, and create the container again. With Compose, run `docker compose up -d` on $node."
)
