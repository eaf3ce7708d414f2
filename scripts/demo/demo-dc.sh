#!/usr/bin/env bash
# Drives compose.yaml: two datacenters on this machine, a name asked across them, a failover,
# the leader stopped, a server's data wiped. Explains each step and removes everything it made.
set -euo pipefail
cd "$(dirname "$0")/../.."

. scripts/demo/demolib.sh
# Debian 12 has Compose v1, which refuses the key `attach`.
file=$(mktemp)
sed '/^ *attach: /d' compose.yaml >"$file"
use_compose berth-demo "$file"
compose+=(--project-directory .)
berth=bin/berth
dc1=(env BERTH_HTTP_ADDR=127.0.0.1:8501) dc2=(env BERTH_HTTP_ADDR=127.0.0.1:8503)
dns1="-dns-addr 127.0.0.1:9600" dns2="-dns-addr 127.0.0.1:9601"

cleanup() {
	status=$?
	if [ "$status" != 0 ]; then
		printf '\nThe demo failed. The agents said:\n'
		"${compose[@]}" logs --tail 15 2>&1 | tail -n 120
		failed_at
	fi
	"${compose[@]}" down -v --remove-orphans >/dev/null 2>&1 || true
	rm -f "$file"
	exit "$status"
}
trap cleanup EXIT
"${compose[@]}" down -v --remove-orphans >/dev/null 2>&1 || true

alive() { [ "$("${dc1[@]}" $berth members -status alive | tail -n +2 | wc -l)" = 5 ] && [ "$("${dc2[@]}" $berth members -status alive | tail -n +2 | wc -l)" = 2 ]; }
container() { "${compose[@]}" ps -aq "$1"; }
leader_service() {
	local ip
	ip=$("${dc1[@]}" curl -s 127.0.0.1:8501/v1/status/leader | tr -d '"' | cut -d: -f1)
	for s in dc1-server-1 dc1-server-2 dc1-server-3; do
		if docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$(container $s)" | grep -qx "$ip"; then echo $s; fi
	done
}
# A killed server keeps its vote, so only autopilot shows that it is back.
tolerates_a_failure() { "${dc1[@]}" $berth operator autopilot state | grep -x 'Failure Tolerance: 1'; }
raft_id() { "${dc1[@]}" $berth operator raft list-peers | awk -v node="$1" '$1 == node { print $2 }'; }
votes_anew() { # node former-id
	"${dc1[@]}" $berth operator raft list-peers | awk -v node="$1" -v former="$2" \
		'$2 == former { old = 1 } $1 == node && $5 == "true" { votes = 1 } END { exit !votes || old }'
}
has_failover() { "${dc1[@]}" $berth failover | grep '^web '; }
answered_by() { [ "$("${compose[@]}" exec -T shell curl -sf -m 1 web.service.consul:8080)" = "web of $1" ]; }
has_leader() { [ "$("${dc1[@]}" curl -sf -m 1 127.0.0.1:8501/v1/status/leader)" != '""' ]; }

step "1. Images: berth, the same with a shell, and a small web server"
quietly make -s image
scripts/demo/webapp.sh berth-webapp 2>/dev/null

step "2. Two datacenters: three servers and two clients in dc1, one server and a client in dc2"
start=$(date +%s%N)
quietly "${compose[@]}" up -d --no-build
say "  containers started: after $(ms "$start") ms"
until_ok "all members alive in both datacenters" alive
say "  cold start, from docker compose up: $(ms "$start") ms"
run "${dc1[@]}" $berth members
run "${dc2[@]}" $berth members
until_ok "both datacenters know each other" bash -c "[ \$(env BERTH_HTTP_ADDR=127.0.0.1:8501 $berth catalog datacenters | wc -l) = 2 ]"

step "3. One name in each: web, asked here and across"
until_ok "web.service.consul in dc1" $berth resolve $dns1 web.service.consul
until_ok "web.service.dc2.consul from dc1" $berth resolve $dns1 web.service.dc2.consul
run $berth resolve $dns1 web.service.consul
run $berth resolve $dns1 web.service.dc2.consul
run $berth resolve $dns1 web.service.dc2.consul SRV
run $berth resolve $dns2 web.service.dc1.consul

step "4. What is broken, and why"
run "${dc1[@]}" $berth explain
look 127.0.0.1:8501

step "5. The only web of dc1 stops: the same name leads to dc2, and returns"
until_ok "compose.yaml has run berth failover web dc2" has_failover
run "${dc1[@]}" $berth failover
quietly "${compose[@]}" stop dc1-web
until_ok "a request for web.service.consul is answered by dc2" answered_by dc2
run $berth resolve $dns1 web.service.consul SRV
run "${dc1[@]}" $berth failover
quietly "${compose[@]}" start dc1-web
until_ok "a request for web.service.consul is answered by dc1" answered_by dc1

step "6. The leader of dc1 is killed: another one takes over, names go on"
leader=$(leader_service)
say "  the leader is $leader"
docker kill "$(container "$leader")" >/dev/null
run $berth resolve $dns1 web.service.consul
until_ok "a write is accepted again" curl -sf -m 1 -X PUT -d moved 127.0.0.1:8501/v1/kv/demo/leader
say "  the leader is now $(leader_service)"
docker start "$(container "$leader")" >/dev/null
until_ok "$leader is back, and one server may fail again" tolerates_a_failure

step "7. A server's volume is wiped: it comes back empty and is filled by the leader"
victim=$(for s in dc1-server-1 dc1-server-2 dc1-server-3; do [ "$s" = "$(leader_service)" ] || { echo $s; break; }; done)
former=$(raft_id "$victim")
say "  wiping $victim, whose identity is $former"
docker rm -f "$(container "$victim")" >/dev/null
docker volume rm "berth-demo_$victim" >/dev/null
run $berth resolve $dns1 web.service.consul
quietly "${compose[@]}" up -d --no-build "$victim"
until_ok "$victim votes again, with a new identity" votes_anew "$victim" "$former"
until_ok "all members alive in both datacenters" alive
run "${dc1[@]}" $berth operator raft list-peers
run $berth resolve $dns1 web.service.dc2.consul

step "Done. Cleaning up."
