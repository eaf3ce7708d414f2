package diagcmd

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/host/firewall"
	"berth/internal/host/hostdns"
)

const (
	bookmarkTTL    = 90 * 24 * time.Hour
	bookmarkPolicy = "ui-bookmark"

	// The built-in read-only policy would show the gossip key, and the passwords that programs store in keys.
	// The denials matter where ACLs allow by default.
	bookmarkRules = `node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }
agent_prefix "" { policy = "read" }
operator = "read"
key_prefix "" { policy = "deny" }
session_prefix "" { policy = "deny" }
event_prefix "" { policy = "deny" }
query_prefix "" { policy = "deny" }
keyring = "deny"
`
)

// createBookmark creates the ACL token of a bookmark, and at first use the policy that all of them share.
func createBookmark(e *cli.Env, name string, ttl time.Duration) (token apitypes.ACLToken, err error) {
	policies := e.Agent.ACL().Policies()
	policy, err := policies.ReadByName(e.Ctx, bookmarkPolicy)
	if client.HasStatus(err, http.StatusNotFound) {
		policy, err = policies.Create(e.Ctx, apitypes.ACLPolicy{
			Name: bookmarkPolicy, Description: "Read-only logins of berth ui -bookmark", Rules: bookmarkRules,
		})
	}
	if err != nil {
		return token, err
	}
	if policy.Rules != bookmarkRules {
		return token, fmt.Errorf("the policy %s was edited, and may allow more than reading; rename it first:\n"+
			"  sudo berth acl policy update -id %s -name NEW-NAME", bookmarkPolicy, policy.ID)
	}
	token, err = e.Agent.ACL().Tokens().Create(e.Ctx, apitypes.ACLToken{
		Description:   "Bookmark: " + name,
		ACLGrants:     apitypes.ACLGrants{Policies: []berth.ACLLink{{ID: policy.ID}}},
		ExpirationTTL: berth.Duration(ttl),
	})
	if err != nil {
		return token, err
	}
	return token, revokeNamesakes(e, token)
}

// revokeNamesakes leaves one link for a name, so that the printed command revokes all that a lost device has.
func revokeNamesakes(e *cli.Env, kept apitypes.ACLToken) error {
	tokens := e.Agent.ACL().Tokens()
	all, err := tokens.List(e.Ctx)
	for _, t := range all {
		isBookmark := slices.ContainsFunc(t.Policies, func(p berth.ACLLink) bool { return p.Name == bookmarkPolicy })
		if isBookmark && t.Description == kept.Description && t.AccessorID != kept.AccessorID {
			if err := tokens.Delete(e.Ctx, t.AccessorID); err != nil {
				return fmt.Errorf("the former link of that name still works: %w", err)
			}
			e.Errorf("The former link of that name no longer works.")
		}
	}
	return err
}

// adviseOnFirewall prints the rules that admit a phone, if the agent's host is this one and has a firewall.
func adviseOnFirewall(e *cli.Env, login client.Login) {
	_, local := e.Agent.LocalPort()
	page, err := url.Parse(cmp.Or(login.Remote, login.Local))
	if !local || err != nil {
		return
	}
	at, err := netip.ParseAddrPort(net.JoinHostPort(login.Host, page.Port()))
	if err != nil || at.Addr().IsLoopback() {
		return
	}
	h, rule := new(hostdns.Host), firewall.Rule{Protocol: "tcp", Port: at.Port()}
	for _, a := range h.Addresses() {
		if a.Addr == at.Addr() {
			rule.Interface, rule.To = a.Interface, a.Addr
		}
	}
	run := func(argv ...string) (string, error) { return h.Runner().Run(e.Ctx, "", argv...) }
	if rules := firewall.Find(run).Allow(rule); rules != "" {
		e.Errorf("This host has a firewall. If it does not admit the phone yet, run as root:\n%s\n", strings.Trim(rules, "\n"))
	}
}

func describeBookmark(token apitypes.ACLToken) string {
	return fmt.Sprintf("Open the link, choose \"Stay signed in on this device\", and bookmark the page.\n"+
		"The login is read-only. Keep the link secret: it works until %s. To revoke it:\n"+
		"  sudo berth acl token delete -accessor-id %s\n",
		client.Expiry(token).Local().Format("2006-01-02 15:04"), token.AccessorID)
}

// adviseOnPhone says how a device without an SSH tunnel reaches the page.
func adviseOnPhone(e *cli.Env, login client.Login, page string) {
	if status, err := e.Agent.ACL().Status(e.Ctx); err == nil && status.Mode != berth.ACLDeny {
		e.Errorf("Warning: without ACLs that deny by default, whoever reaches this port can make changes. " +
			"`sudo berth init` turns them on.")
	}
	lan, err := url.Parse(login.Local)
	if err != nil || login.Remote != "" || e.InPlainContainer() {
		return
	}
	lan.Host = net.JoinHostPort(login.Host, lan.Port())
	restart := "sudo systemctl restart berth"
	if e.Image != nil {
		restart = "docker compose restart berth"
	}
	e.Errorf("Only the agent's host reaches that address. For a phone, open the UI and the API to your LAN:\n"+
		"  echo 'http_config: {open_to: [lan]}' | sudo tee /etc/berth/open-to-lan.yaml\n  %s\n"+
		"The link for the phone is then:\n  %s%s\n", restart, lan, page)
}
