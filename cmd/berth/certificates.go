package main

import (
	"net/http"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
)

const (
	pathCertificates = "/v1/operator/certificates"
	conversionLimit  = 2 * time.Minute
	conversionPoll   = 250 * time.Millisecond
)

var (
	certificatesListSpec = spec{
		name: "operator certificates list", synopsis: "List the hosts that have a certificate",
		make: showing((*flagSet).server, certificatesList),
	}
	certificatesEnableSpec = spec{
		name: "operator certificates enable", synopsis: "Give each host a certificate of its own",
		help: "Converts all datacenters, without a restart. Every agent must run, with berth 0.3.0 or later,\n" +
			"and ACLs must be enabled.\n" +
			"Afterwards the gossip key no longer admits a host: new ones need `berth init -join`.\n" +
			"There is no way back to an earlier release.",
		make: simple((*flagSet).server, certificatesEnable),
	}
)

func certificatesList(e *env, _ []string) int {
	var status hostcert.Status
	if err := e.agent.Get(e.ctx, pathCertificates, nil, &status); err != nil {
		return e.errorf("Error listing the certificates: %v", err)
	}
	status.Hosts = orEmpty(status.Hosts)
	e.result(status)
	if status.Stage == hostcert.StageOff {
		return e.nothing("This cluster has no host certificates. `berth operator certificates enable` converts it.")
	}
	rows := [][]string{{"Node", "DC", "Role", "Status", "Key"}}
	for _, h := range status.Hosts {
		state := "valid"
		if h.Revoked {
			state = "revoked"
		}
		rows = append(rows, []string{h.Node, h.Datacenter, h.Role, state, string(h.Key)})
	}
	e.table(rows)
	if status.Stage == hostcert.StageConverting {
		e.printf("\nThe conversion is not finished: run `berth operator certificates enable`.")
	}
	return 0
}

func certificatesEnable(e *env, _ []string) int {
	for end := time.Now().Add(conversionLimit); ; {
		var status hostcert.Status
		switch err := e.agent.Call(e.ctx, "POST", pathCertificates, nil, nil, &status); {
		case client.HasStatus(err, http.StatusNotFound):
			return e.errorf("Error: this agent or the leader is older than berth 0.3.0: upgrade all agents first. " +
				"`berth members` shows their versions.")
		case err != nil:
			return e.errorf("Error converting the cluster: %v\nIt is safe to run this command again.", err)
		}
		if status.Stage == hostcert.StageEnforced {
			break
		}
		if time.Now().After(end) || backoff.Sleep(e.ctx, conversionPoll) != nil {
			return e.errorf("Error: these agents have no certificate yet: %s. Check that they reach the servers' port "+
				"and can write their data directory, and run this command again. The cluster works meanwhile.",
				problems.Names(status.Waiting))
		}
	}
	e.printf("Each host has its own certificate. The gossip key alone no longer admits a host:\n" +
		"add new ones with `berth join-token create`. Take a new backup now, and do not go back to berth 0.2.0.")
	var acls berth.ACLStatus
	if e.agent.Get(e.ctx, "/v1/acl/status", nil, &acls) == nil && acls.Mode != berth.ACLDeny {
		e.printf("\nWarning: without ACLs with default deny, any member can still do everything through the HTTP API.")
	}
	return 0
}
