#!/usr/bin/env bash
# Requests per second of a durable berth server next to a server on net/http that does nothing but
# wait for the disk before it answers a write, in turns on one machine and over loopback. Needs the ports BENCH_PORT to +47.
# usage: bench.sh [options of the generator]; BENCH_CONFIG is further configuration of berth, BASELINE the full path of an older binary to compare
#        bench.sh tokens [options]: reads with a token, next to a berth without access control
#        bench.sh cluster [options]: at a client agent of three secured servers; CONSUL is the full path of a Consul to compare
set -euo pipefail
cd "$(dirname "$0")"
base=${BENCH_PORT:-24600}
dir=$(mktemp -d)
pids=()
cleanup() {
	[ ${#pids[@]} -eq 0 ] || kill "${pids[@]}" 2>/dev/null || true
	wait
	rm -rf "$dir"
}
trap cleanup EXIT

# Runs a berth whose HTTP API is at a port; the next three are used, too.
berth() { # port, configuration, binary
	"${3:-../../../bin/berth}" agent -server -bootstrap-expect=1 -node=bench -bind=127.0.0.1 -data-dir="$dir/data$1" -log-level=error \
		-config="ports: {http: $1, server: $(($1 + 1)), serf_lan: $(($1 + 2)), serf_wan: $(($1 + 3)), dns: -1}" \
		-config='limits: {http_max_conns_per_client: 100000}' \
		-config='registrator: {enabled: false}' -config="$2" &
	pids+=($!)
	for _ in $(seq 100); do
		curl -sf "127.0.0.1:$1/v1/status/leader" | grep -q : && break
		sleep 0.1
	done
}

go build -o "$dir/api" .
if [ "${1:-}" = cluster ]; then
	shift
	"$dir/api" -cluster "$base" "$@" ${CONSUL:+"consul=$CONSUL"} ${BASELINE:+"before=$BASELINE"} berth=../../../bin/berth
	exit
fi
berth $((base + 1)) "${BENCH_CONFIG:-}"
if [ "${1:-}" = tokens ]; then
	shift
	management=b0000000-0000-4000-8000-000000000001 token=b0000000-0000-4000-8000-000000000002
	berth $((base + 5)) "acl: {enabled: true, default_policy: deny, tokens: {initial_management: $management}}"
	put() { # path, body
		curl -sS --fail-with-body --retry 5 --retry-all-errors -o "$dir/answer" -X PUT -H "X-Consul-Token: $management" -d "$2" "127.0.0.1:$((base + 5))/v1/acl/$1" || { cat "$dir/answer" >&2; exit 1; }
	}
	# Rules with names: the server has to look at each entry.
	put policy '{"Name":"bench","Rules":"key_prefix \"bench/\" { policy = \"write\" } node_prefix \"three-\" { policy = \"write\" } service \"three\" { policy = \"write\" }"}'
	put token "{\"SecretID\":\"$token\",\"Policies\":[{\"Name\":\"bench\"}]}"
	"$dir/api" -reads "$@" open=127.0.0.1:$((base + 1)),"${pids[0]}" token=127.0.0.1:$((base + 5)),"${pids[1]}",$token
	exit
fi
"$dir/api" noop 127.0.0.1:$base "$dir/noop" &
pids+=($!)
curl -sfo "$dir/answer" --retry 20 --retry-delay 1 --retry-connrefused "127.0.0.1:$base"
others=("noop=127.0.0.1:$base,${pids[1]}")
if [ -n "${BASELINE:-}" ]; then
	berth $((base + 5)) "${BENCH_CONFIG:-}" "$BASELINE"
	others+=("before=127.0.0.1:$((base + 5)),${pids[2]}")
fi
"$dir/api" "$@" "${others[@]}" berth=127.0.0.1:$((base + 1)),"${pids[0]}"
