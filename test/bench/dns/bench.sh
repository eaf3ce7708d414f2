#!/usr/bin/env bash
# Queries per second and latency of berth's DNS next to Debian's dnsmasq and to a responder that
# does nothing, by dnsperf, in turns on one machine. Each figure is the median of all rounds.
# Servers run in sessions of their own, as under systemd or Docker: the kernel then shares the processors between server
# and client in another way than inside one session. The first table compares these layouts.
# Needs dnsperf and dnsmasq (Debian: dnsperf, dnsmasq-base) and the ports BENCH_PORT to +12.
# usage: bench.sh [rounds] [seconds per measurement]
set -euo pipefail
cd "$(dirname "$0")"
rounds=${1:-3} secs=${2:-1.5} base=${BENCH_PORT:-24500}
dir=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; rm -rf "$dir"' EXIT
for tool in dnsperf dnsmasq; do
	command -v $tool >/dev/null || { echo "bench-dns: no $tool: apt-get install dnsperf dnsmasq-base" >&2; exit 1; }
done

# What is asked: one service of three instances, 2,000 names of the upstream, these with one in
# ten that no cache may keep, only such names, and every service of the large catalog.
echo "svc0.service.consul A" >"$dir/a"
echo "_svc0._tcp.service.consul SRV" >"$dir/srv"
seq -f 'name%g.example A' 0 1999 >"$dir/cached"
awk '{print; if (NR % 9 == 0) print "n" NR ".miss A"}' "$dir/cached" >"$dir/mix"
seq -f 'n%g.miss A' 0 19999 >"$dir/miss"
seq -f 'svc%g.service.consul A' 0 33332 >"$dir/all"
{
	seq -f 'host-record=name%g.example,192.0.2.1,300' 0 1999
	echo "address=/miss/192.0.2.2" # TTL 0
} >"$dir/upstream.conf"
for i in 1 2 3; do echo "10.0.0.$i svc0.service.consul"; done >"$dir/hosts"

start() { # name port program arguments...
	declare -g "port_$1=$2"
	"${@:3}" &
	pids+=($!)
	declare -g "pid_$1=$!"
}
masq() { echo dnsmasq --pid-file -k -p "$1" -a 127.0.0.1 -z -R -h -u "$(id -un)" -g "$(id -gn)" --dns-forward-max=1000 "${@:2}"; }
go build -o "$dir/dns" .
up=127.0.0.1:$base
start upstream "$base" setsid $(masq "$base" -C "$dir/upstream.conf")
three() { # prefix first-port how-to-start...: the three servers of the first table
	start "$1dnsmasq" "$2" "${@:3}" $(masq "$2" -C /dev/null -H "$dir/hosts" -c 10000 -S "127.0.0.1#$base" \
		"--srv-host=_svc0._tcp.service.consul,node-0.node.dc1.consul,8000")
	start "$1noop" $(($2 + 1)) "${@:3}" "$dir/dns" noop "127.0.0.1:$(($2 + 1))"
	start "$1berth" $(($2 + 2)) "${@:3}" "$dir/dns" berth "127.0.0.1:$(($2 + 2))" 3 "$up"
}
three "" $((base + 1)) setsid
three same_ $((base + 4))
layouts="own same"
if chrt -f 1 true 2>/dev/null; then # the server's wake-ups always push clients off their processor
	three first_ $((base + 7)) setsid chrt -f 1
	layouts+=" first"
fi
start berth10k $((base + 10)) setsid "$dir/dns" berth 127.0.0.1:$((base + 10)) 10000 "$up"
start berth100k $((base + 11)) setsid "$dir/dns" berth 127.0.0.1:$((base + 11)) 100000 "$up"

port() { local v=port_$1; echo "${!v}"; }
busy() { local v=pid_$1; cat /proc/"${!v}"/task/*/schedstat | awk '{ns += $1} END {printf "%.0f", ns}'; } # processor time so far
ready() { # server: answers, with the caches filled
	for _ in $(seq 60); do
		dnsperf -s 127.0.0.1 -p "$(port "$1")" -d "$dir/a" -n 1 -t 1 2>/dev/null | grep -q 'completed: *1 ' && break
	done
	dnsperf -s 127.0.0.1 -p "$(port "$1")" -d "$dir/cached" -n 1 -c 1 -q 20 >/dev/null 2>&1
}
for s in "${!port_@}"; do ready "${s#port_}"; done

rate() { # label server questions client-threads options-of-dnsperf...
	local before after
	before=$(busy "$2")
	dnsperf -s 127.0.0.1 -p "$(port "$2")" -d "$dir/$3" -l "$secs" -c 20 -T "${4:-2}" -q 200 "${@:5}" >"$dir/out" 2>/dev/null
	after=$(busy "$2")
	awk -v l="$1" -v t=$((after - before)) '
		/Queries per second/ {q = $4} /Queries completed/ {n = $3} /Queries lost/ {lost = $3}
		END {printf "%s\t%d\t%.2f\t%d\n", l, q, n ? t / 1e3 / n : 0, lost}' "$dir/out" >>"$dir/rates"
}
latency() { # label server questions: percentiles over all queries of a fixed rate
	dnsperf -v -s 127.0.0.1 -p "$(port "$2")" -d "$dir/$3" -l "$secs" -c 8 -Q 20000 2>/dev/null |
		awk '$1 == ">" {print $NF * 1e6}' | sort -n |
		awk -v l="$1" '{v[NR] = $1} END {printf "%s\t%.1f\t%.1f\n", l, v[int(NR * .5)], v[int(NR * .99)]}' >>"$dir/latencies"
}
first_answers() { # a new server, so that each name is really asked for the first time
	start fresh $((base + 12)) setsid "$dir/dns" berth 127.0.0.1:$((base + 12)) 100000 "$up"
	ready fresh
	rate "berth 33,333 names, first time" fresh all 2 -n 1 -l 60
	rate "berth 33,333 names, known" fresh all
	kill "${pids[-1]}"
	wait "${pids[-1]}"
	unset 'pids[-1]'
}
alone() { printf '%s, alone\t%s\n' "$1" "$("$dir/dns" lone "127.0.0.1:$(port "$2")" svc0.service.consul)" >>"$dir/latencies"; }

echo "$(nproc) processors, load $(cut -d' ' -f1-3 /proc/loadavg) before, $rounds rounds of $secs s"
for _ in $(seq "$rounds"); do
	for layout in $layouts; do
		for threads in 1 2 4; do
			for s in dnsmasq noop berth; do
				rate "$layout $threads $s" "$([ "$layout" = own ] || echo "${layout}_")$s" a "$threads"
			done
		done
	done
	rate "berth A" berth a
	rate "berth A, 10 k instances" berth10k a
	rate "berth A, 100 k instances" berth100k a
	first_answers
	rate "no-op" noop a
	rate "berth SRV" berth srv
	rate "dnsmasq SRV (one record)" dnsmasq srv
	rate "dnsmasq cached" dnsmasq cached
	rate "berth cached" berth cached
	rate "dnsmasq 10 % misses" dnsmasq mix
	rate "berth 10 % misses" berth mix
	for s in dnsmasq berth; do rate "$s only misses" $s miss 2 -q 100; done
	for s in noop dnsmasq berth; do alone $s $s; done
	latency "no-op" noop a
	latency "dnsmasq A" dnsmasq a
	latency "berth A" berth a
	latency "berth A, 100 k instances" berth100k a
	latency "berth SRV" berth srv
	latency "berth cached" berth cached
done
echo "load $(cut -d' ' -f1-3 /proc/loadavg) after"

# median of column c of the lines with label l; the best is the first (b: lowest) after sorting
summary='function med(l, c,   n, i, j, x, v) {
	n = split(data[l, c], v, " ")
	for (i = 2; i <= n; i++) for (j = i; j > 1 && v[j - 1] + 0 > v[j] + 0; j--) { x = v[j]; v[j] = v[j - 1]; v[j - 1] = x }
	low = v[1]; high = v[n]
	return v[int((n + 1) / 2)]
}
{ if (!($1 in seen)) { seen[$1] = 1; order[++labels] = $1 } for (c = 2; c <= NF; c++) data[$1, c] = data[$1, c] " " $c }'
awk -F'\t' "$summary"'
# The two of a ratio were measured right after one another: the median of the ratios of all
# rounds bears other load better than the ratio of medians.
function ratio(what, a, b,   x, y, i, n, c) {
	for (c = 2; c <= 3; c++) {
		n = split(data[a, c], x, " "); split(data[b, c], y, " "); data["r", c] = ""
		for (i = 1; i <= n; i++) data["r", c] = data["r", c] " " (c == 2 ? x[i] / y[i] : y[i] / x[i])
	}
	printf "%-44s %.2f   by processor time %.2f\n", what, med("r", 2), med("r", 3)
}
function layouts(   i, l, p) {
	printf "\n%-44s %9s %9s %9s %9s %9s\n", "queries/s by layout", "dnsmasq", "no-op", "berth", "/dnsmasq", "/no-op"
	text["own"] = "server in a session of its own"; text["same"] = "all in one session"; text["first"] = "server always goes first"
	for (i = 1; i <= labels; i++) {
		if (split(order[i], p, " ") != 3 || p[3] != "dnsmasq" || !(p[1] in text)) continue
		l = p[1] " " p[2] " "
		printf "%-44s %9d %9d %9d", text[p[1]] ", " p[2] " client thread" (p[2] > 1 ? "s" : ""), med(l "dnsmasq", 2), med(l "noop", 2), med(l "berth", 2)
		printf " %9.2f %9.2f\n", med(l "berth", 2) / med(l "dnsmasq", 2), med(l "berth", 2) / med(l "noop", 2)
	}
}
END {
	layouts()
	printf "\n%-30s %10s %10s %14s %6s\n", "", "queries/s", "best", "us cpu/query", "lost"
	for (i = 1; i <= labels; i++) {
		l = order[i]; if (l ~ /^(own|same|first) /) continue
		lost = 0; n = split(data[l, 4], v, " "); for (j = 1; j <= n; j++) lost += v[j]
		m = med(l, 2); best = high
		printf "%-30s %10d %10d %14.2f %6d\n", l, m, best, med(l, 3), lost
	}
	print ""
	ratio("berth SRV / dnsmasq SRV", "berth SRV", "dnsmasq SRV (one record)")
	ratio("berth SRV / no-op", "berth SRV", "no-op")
	ratio("berth cached / dnsmasq cached", "berth cached", "dnsmasq cached")
	ratio("berth 10 % misses / dnsmasq 10 % misses", "berth 10 % misses", "dnsmasq 10 % misses")
	ratio("berth only misses / dnsmasq only misses", "berth only misses", "dnsmasq only misses")
	ratio("berth 33,333 names, first time / known", "berth 33,333 names, first time", "berth 33,333 names, known")
	ratio("berth A, 10 k instances / 3 instances", "berth A, 10 k instances", "berth A")
	ratio("berth A, 100 k instances / 3 instances", "berth A, 100 k instances", "berth A")
}' "$dir/rates"
awk -F'\t' "$summary"'
END {
	printf "\n%-32s %8s %10s %10s\n", "20,000 queries/s, and one client", "p50 us", "p99 us", "best p99"
	for (i = 1; i <= labels; i++) { l = order[i]; m = med(l, 3); b = low; printf "%-32s %8.0f %10.0f %10.0f\n", l, med(l, 2), m, b }
}' "$dir/latencies"
