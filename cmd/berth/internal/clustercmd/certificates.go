package clustercmd

import (
	"net/http"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
)

const (
	conversionLimit = 2 * time.Minute
	conversionPoll  = 250 * time.Millisecond
)

var (
	certificatesListSpec = cli.Spec{
		Name: "operator certificates list", Synopsis: "List the hosts that have a certificate",
		Help: "On a terminal, revoked certificates are listed only with -verbose.",
		New:  cli.Showing(func(f *cli.FlagSet) { f.Server(); f.Verbose() }, certificatesList),
	}
	certificatesEnableSpec = cli.Spec{
		Name: "operator certificates enable", Synopsis: "Give each host a certificate of its own",
		Help: "Converts all datacenters, without a restart. Every agent must run, with berth 0.3.0 or later,\n" +
			"and ACLs must be enabled.\n" +
			"Afterwards the gossip key no longer admits a host: new ones need `berth init -join`.\n" +
			"There is no way back to an earlier release.",
		New: cli.Simple((*cli.FlagSet).Server, certificatesEnable),
	}
)

func certificatesList(e *cli.Env, _ []string) int {
	status, err := e.Agent.Operator().Certificates(e.Ctx)
	if err != nil {
		return e.Errorf("Error listing the certificates: %v", err)
	}
	status.Hosts = cli.OrEmpty(status.Hosts)
	e.Result(status)
	if status.Stage == hostcert.StageOff {
		return e.Nothing("This cluster has no host certificates. `berth operator certificates enable` converts it.")
	}
	rows := [][]string{{"Node", "DC", "Role", "Status", "Key"}}
	hidden := 0
	for _, h := range status.Hosts {
		if h.Revoked && e.Brief() {
			hidden++
			continue
		}
		state := "valid"
		if h.Revoked {
			state = "revoked"
		}
		rows = append(rows, []string{h.Node, h.Datacenter, h.Role, state, string(h.Key)})
	}
	e.Table(rows)
	if hidden > 0 {
		e.Printf("\nRevoked and not shown: %d. -verbose lists them.", hidden)
	}
	if status.Stage == hostcert.StageConverting {
		e.Printf("\nThe conversion is not finished: run `berth operator certificates enable`.")
	}
	return 0
}

func certificatesEnable(e *cli.Env, _ []string) int {
	for end := time.Now().Add(conversionLimit); ; {
		status, err := e.Agent.Operator().EnableCertificates(e.Ctx)
		switch {
		case client.HasStatus(err, http.StatusNotFound):
			return e.Errorf("Error: this agent or the leader is older than berth 0.3.0: upgrade all agents first. " +
				"`berth members` shows their versions.")
		case err != nil:
			return e.Errorf("Error converting the cluster: %v\nIt is safe to run this command again.", err)
		}
		if status.Stage == hostcert.StageEnforced {
			break
		}
		if time.Now().After(end) || backoff.Sleep(e.Ctx, conversionPoll) != nil {
			return e.Errorf("Error: these agents have no certificate yet: %s. Check that they reach the servers' port "+
				"and can write their data directory, and run this command again. The cluster works meanwhile.",
				problems.Names(status.Waiting))
		}
	}
	e.Printf("Each host has its own certificate. The gossip key alone no longer admits a host:\n" +
		"add new ones with `berth join-token create`. Take a new backup now, and do not go back to berth 0.2.0.")
	if acls, err := e.Agent.ACL().Status(e.Ctx); err == nil && acls.Mode != berth.ACLDeny {
		e.Printf("\nWarning: without ACLs with default deny, any member can still do everything through the HTTP API.")
	}
	return 0
}
