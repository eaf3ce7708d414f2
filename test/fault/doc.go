// Package fault drives real berth processes as several hosts and breaks things on purpose.
//
// Each host is a network namespace with an address of 10.214.0.0/16 on a switch that is a
// namespace too, so nothing leaves them. The tests are behind the build tag fault and need root,
// iproute2, iptables and strace: `make fault`. A Cluster starts, kills, wipes, moves and cuts off
// hosts; whatever happens to the test process, a janitor process removes what it made.
//
// TestPromise_* are those rows of the tables of failures in docs/reference/failures.md and store/DESIGN.md that need real processes;
// daemon/sim_*_test.go has the others. TestSchedule grows one
// server to three as `berth init` does, and runs registrations, KV reads and writes, transactions and
// locks while faults come at random (plan_test.go). In each run a server loses data and meets a second
// fault during its refill, servers return at each other's addresses, and the membership changes. With
// an odd seed the servers are first upgraded from the last release. At the end it compares the servers'
// state hashes, and each client's DNS with the leader's. Keys must be linearizable, no acknowledged write
// or registration may be lost, every DNS query (one each 20 ms) must be answered, and no process may grow.
// Seeds 2 and 3 divide every kind of step between them: `make schedule`. `make soak` takes a fresh seed.
//
//	BERTH_SEED            the schedules to run, such as 7 or 1-20 or 3,8; default 2,3
//	BERTH_FAULT_PARALLEL  how many run at once; default: one for each CPU
//	BERTH_FAULT_DURATION  the least duration of each; default 1m
//	BERTH_FAULT_EVENTS    a regular expression: only faults with such a name, each at least once
//	BERTH_BIN             the binary under test; default bin/berth
//	BERTH_FAULT_KEEP      if set, the hosts' logs stay in the temporary directory
//
// TestScale and TestAgents only measure, with simulated hosts and with real agents:
// `make bench-scale`.
//
//	BERTH_HOSTS           the number of simulated hosts in TestScaleLargest; default 3000
//	BERTH_AGENTS          the number of real agents; default 100
//	BERTH_AT_ONCE         how many of them may be starting at a time; default 5
//	BERTH_SAMPLES         the number of container starts that are timed; default 100
//	BERTH_BASELINE        another binary that TestAgents measures first; TestAgentsBesideBaseline
//	                      runs it on every second client
package fault
