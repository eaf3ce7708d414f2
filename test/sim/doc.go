// Package sim runs seeded random schedules on simulated clusters. It needs no root, and a seed takes seconds.
//
// A host is a store, an agent with a few services, DNS and the HTTP API, with host certificates and ACLs. The cluster grows
// from one server by join tokens, as with `berth init`. Each step of the plan is an operation (a join, a removal, a key
// rotation, a restore, a second datacenter, a loss of data, a recovery, a trial of a backup, an old disk) with faults
// that overlap it and each other. Clients work all the while, in each datacenter. Some steps have disks whose fsync takes
// 300 ms, a host that changes a service ten times a second, or a host that stays away until gossip has reaped it.
// In one step a server leaves, is removed, or is installed again in either role, while another is dead or cut off.
// A schedule passes if:
//
//   - keys and consistent catalog reads are linearizable;
//   - no acknowledged write is lost, and a restore brings back exactly its snapshot;
//   - hosts that reach each other know each other's instances within 6 s, without a leader or across a fork too;
//   - no running agent's view for DNS gets an instance back that its host has replaced, which is checked every 50 ms;
//   - while each step also changes a domain, no unproven name displaces a wildcard, and in the end each host's DNS
//     follows the domain and the proofs;
//   - whenever the cluster has settled, each name that a fault has emptied has a problem, and no problem names a healthy
//     host or service; even during a fault, no server takes a member for a host of another cluster;
//   - after a busy or a reaped host has returned, and after the last step, each healthy instance is in every host's DNS
//     and in ?passing within 15 s of the faults' end, under load; on slow disks an election may take a minute before that;
//   - a majority that needs a reaped server, and in the end each majority, has a leader that commits within 10 s;
//   - after a leave or a removal, refused or not, the remaining servers commit without the absent one;
//   - then, and in the end, status and doctor have the real failure tolerance;
//   - every operation succeeds once the faults are over, and no handler hangs;
//   - after a recovery every host of the roster is back, or a finding names it with a command that brings it back;
//   - after a mistaken recovery all sides report the fork first, and its remedies leave one cluster, with each acknowledged
//     write in it or in an exported file;
//   - a server whose clock was wrong can still save a snapshot that a restore accepts;
//   - every member is then back and healthy, every removed one is gone, and every replica equals the leader's state.
//
// BERTH_SEED chooses the schedules, such as 7 or 1-20 or 3,8. Without it a fixed few run, which have every kind of step.
//
// A seed fixes the plan, but not Go's scheduler or the libraries' random timeouts. So a failure prints the steps, the
// history of the key at fault and the logs of all hosts, and may take several runs to come again:
//
//	BERTH_SEED=7 go test -count 20 -failfast ./test/sim
package sim
