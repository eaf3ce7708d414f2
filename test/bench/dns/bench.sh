#!/usr/bin/env bash
# Compares berth's DNS with dnsmasq, unbound and a responder that does nothing. Needs
# dnsmasq, unbound and bin/berth. As root it runs in a network namespace of its own, where clients
# have the address of a container; otherwise on loopback, with the ports BENCH_PORT to +29.
# usage: [BASELINE=/path/to/older/berth] bench.sh [-rounds N] [-for TIME] [-only REGEXP] [-lookups]
set -euo pipefail
cd "$(dirname "$0")"
PATH=$PATH:/usr/sbin
if ! command -v dnsmasq >/dev/null; then
	echo "bench-dns: no dnsmasq: apt-get install dnsmasq-base" >&2
	exit 1
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
if ! command -v unbound >/dev/null && command -v apt-get >/dev/null; then
	# Only unpacked: installing it would start a resolver on port 53.
	apt-cache depends unbound | awk '/Depends: lib/ {print $2}' | BERTH_NO_DOCKER=1 xargs ../../../scripts/setup.sh
	(cd "$dir" && apt-get download -qq unbound 2>/dev/null && dpkg -x unbound_*.deb unbound) || true
	PATH=$PATH:$dir/unbound/usr/sbin
fi
if ! unbound -V >/dev/null; then
	echo "bench-dns: no unbound: apt-get install unbound && systemctl disable --now unbound" >&2
	exit 1
fi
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
