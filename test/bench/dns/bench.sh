#!/usr/bin/env bash
# Compares berth's DNS with dnsmasq, unbound and a responder that does nothing. Needs
# dnsmasq, unbound and bin/berth. As root it runs in a network namespace of its own, where clients
# have the address of a container; otherwise on loopback, with the ports BENCH_PORT to +29.
# usage: [BASELINE=/path/to/older/berth] bench.sh [-rounds N] [-for TIME] [-only REGEXP]
set -euo pipefail
cd "$(dirname "$0")"
PATH=$PATH:/usr/sbin
if ! command -v dnsmasq >/dev/null; then
	echo "bench-dns: no dnsmasq: apt-get install dnsmasq-base" >&2
	exit 1
fi
if ! command -v unbound >/dev/null; then # make leaves it to you: the package starts a resolver on port 53
	echo "bench-dns: no unbound: apt-get install unbound && systemctl disable --now unbound" >&2
	exit 1
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
go build -o "$dir/dns" .

bench=("$dir/dns" compare -dir "$dir" -port "${BENCH_PORT:-24500}"
	-berth "$PWD/../../../bin/berth" -baseline "${BASELINE:-}")
if ! unshare --net ip link set lo up 2>/dev/null; then
	"${bench[@]}" "$@"
	exit
fi
unshare --net sh -ec '
	ip link set lo up
	ip address add 172.17.0.1/32 dev lo
	ip address add 172.17.0.2/32 dev lo
	exec "$@"' sh "${bench[@]}" -server 172.17.0.1 -client 172.17.0.2 "$@"
