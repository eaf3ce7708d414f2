package credentials

// Lost reports whether this agent has no certificate, but had one in an earlier run. After Attach, that includes a
// host of `berth init` that has no gossip key either.
func (k *Keeper) Lost() bool { return k.lost }

// LostText says what Lost means to an operator.
const LostText = "this host has lost its certificate, and is closed to other agents"

// LostRemedy says how this host gets a certificate again.
func (k *Keeper) LostRemedy() string {
	const interrupted = "If `berth init` or `berth recover` was interrupted here, just repeat that command. "
	if !k.cfg.Server {
		return interrupted + "Otherwise run `berth init -join TOKEN` here, with a token from `berth join-token create` on a server."
	}
	return interrupted + "Otherwise run `berth init -join TOKEN -server` here, with a token from `berth join-token create` on another " +
		"server. If that lacks a quorum, follow `berth health` there first. If only other datacenters have servers " +
		"left, take the token there, and add -datacenter " + k.cfg.Datacenter +
		". If no server is left, `berth recover` brings the cluster back from a backup, and `berth init` starts an empty cluster."
}
