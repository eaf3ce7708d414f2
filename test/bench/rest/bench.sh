#!/usr/bin/env bash
# Processor time and memory of agents that have nothing to do, next to a program that only gossips. It takes over three minutes:
# agents do more in their first minute, and Go collects garbage every two. Needs 30 ports for each binary and 2 more, from BENCH_PORT.
# usage: bench.sh [further binaries of berth, to compare]
set -euo pipefail
here=$(dirname "$0") port=${BENCH_PORT:-24700} seconds=120
dir=$(mktemp -d)
pids=() names=() before=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

# Each process has its own copy of the program and starts at its own moment. Otherwise one would fill the processor's caches for the next.
start() { # name program arguments...
	cp "$2" "$dir/program$port"
	"$dir/program$port" "${@:3}" >/dev/null &
	pids+=($!) names+=("$1")
	sleep 0.73
}
agent() { # name binary options...
	start "$(basename "$2"), $1" "$2" agent -node="n$port" -bind=127.0.0.1 -data-dir="$dir/$port" "${@:3}" -config='leave_on_terminate: false' \
		-config="ports: {http: $port, server: $((port + 1)), serf_lan: $((port + 2)), serf_wan: $((port + 3)), dns: $((port + 4))}"
	port=$((port + 10))
}
busy() { cat /proc/"$1"/task/*/schedstat | awk '{ns += $1; runs += $3} END {printf "%.0f %d", ns, runs}'; }

go build -C "$here" -o "$dir/gossip" .
for berth in "$here/../../../bin/berth" "$@"; do
	agent "single server" "$berth" -server -bootstrap-expect=1
	agent "server of a client agent" "$berth" -server -bootstrap-expect=1
	agent "client agent" "$berth" -retry-join=127.0.0.1:$((port - 8))
done
start "only gossip, first member" "$dir/gossip" -port $port -file "$dir/$port"
port=$((port + 1))
start "only gossip, second member" "$dir/gossip" -port $port -file "$dir/$port" 127.0.0.1:$((port - 1))

sleep 65
for pid in "${pids[@]}"; do before+=("$(busy "$pid")"); done
sleep $seconds
printf '%-36s %12s %11s %12s %20s\n' "at rest" "% processor" "switches/s" "resident MB" "without the program"
for i in "${!pids[@]}"; do
	echo "${before[i]} $(busy "${pids[i]}") $(awk '/^(VmRSS|RssAnon)/ {printf "%f ", $2 / 1024}' /proc/"${pids[i]}"/status)" |
		awk -v name="${names[i]}" -v s=$seconds '{printf "%-36s %12.2f %11.0f %12.1f %20.1f\n", name, ($3 - $1) / s / 1e7, ($4 - $2) / s, $5, $6}'
done
