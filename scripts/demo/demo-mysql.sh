#!/usr/bin/env bash
# Drives compose/mysql-failover: the primary is killed, the name moves to the replica; the old
# primary returns as a replica, and is the primary again only on command. Removes all it made.
stack=mysql-failover
. "$(dirname "$0")/stack.sh"

api=http://127.0.0.1:21502
log=$work/dns

container() { docker ps -aq --filter "label=com.docker.compose.project=berth-stack-$stack" --filter "label=com.docker.compose.service=$1"; }
address() { docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$(container "$1")"; }
# sql SERVICE STATEMENT: as the application, which cannot write to a replica.
sql() { docker exec "$(container "$1")" mariadb --no-defaults -N -h 127.0.0.1 -u app -papp -e "$2" shop; }
read_only() { [ "$(sql "$1" 'SELECT @@read_only + 0')" = 1 ]; }
has_orders() { [ "$(sql "$1" 'SELECT COUNT(*) FROM orders')" = "$2" ]; }
# name_is ADDRESS: by the last response. A query that has timed out has more fields.
name_is() { [ "$(awk 'NF == 3 {a = $3} END {print a}' "$log")" = "$1" ]; }
healthy() { curl -sf "$api/v1/health/service/mysql?passing" | grep -q "\"$1\""; }
# moved_at ADDRESS: when the name last began to answer that address, in ns.
moved_at() { awk -v a="$1" '$3 == a {t = $2} END {print t}' "$log"; }
seconds() { awk -v a="$1" -v b="$2" 'BEGIN {printf "%.2f", (b - a) / 1e9}'; }

step "1. Images: berth, MariaDB, the failover controller"
scripts/packaging/image.sh berth | tail -n 1
MARIADB_IMAGE=$(scripts/test/standin.sh mariadb)
export MARIADB_IMAGE
scripts/demo/failover-image.sh
CGO_ENABLED=0 go build -o "$work/dnswatch" ./test/dnswatch

step "2. berth, two databases, two controllers (one acts, one waits)"
quietly "${compose[@]}" up -d
"$work/dnswatch" -server 127.0.0.1:21800 mysql-vip.service.consul >"$log" &
watcher=$!
started+=("$watcher")
first=$(address mysql-1) second=$(address mysql-2)
until_ok "mysql-vip.service.consul is mysql-1 ($first)" name_is "$first"
until_ok "mysql-2 is healthy" healthy mysql-2
until_ok "mysql-2 is its read-only replica" read_only mysql-2
run $berth resolve -dns-addr 127.0.0.1:21800 mysql-vip.service.consul SRV
run sql mysql-1 'SELECT VERSION()'
run sql mysql-1 'CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)'
until_ok "mysql-2 has the order" has_orders mysql-2 1

step "3. The primary is killed"
killed=$(date +%s%N)
run docker kill "$(container mysql-1)" >/dev/null
until_ok "mysql-vip.service.consul is mysql-2 ($second)" name_is "$second"
say "  seconds from kill to the name pointing at the replica: $(seconds "$killed" "$(moved_at "$second")")"
run sql mysql-2 'INSERT INTO orders VALUES (2)'

step "4. The old primary returns: as a replica, the name stays"
docker start "$(container mysql-1)" >/dev/null
until_ok "mysql-1 is healthy" healthy mysql-1
until_ok "mysql-1 is read-only" read_only mysql-1
until_ok "mysql-1 has the order that it missed" has_orders mysql-1 2
name_is "$second"
say "  the name is still $second"
first=$(address mysql-1)

step "5. Switch back, by command"
asked=$(date +%s%N)
run curl -s -X PUT -d mysql-1 $api/v1/kv/failover/mysql/want
say ""
until_ok "mysql-vip.service.consul is mysql-1 ($first)" name_is "$first"
say "  seconds from the command to the name pointing at mysql-1: $(seconds "$asked" "$(moved_at "$first")")"
run sql mysql-1 'INSERT INTO orders VALUES (3)'
until_ok "mysql-2 has all three orders" has_orders mysql-2 3
until_ok "mysql-2 is read-only" read_only mysql-2

step "6. Every answer of the name, asked without a pause"
kill -INT "$watcher"
wait "$watcher" || true
started=()
cut -d ' ' -f 1,3- "$log"
answers=$(awk 'NF == 3 && $3 != "none" {print $3}' "$log" | uniq | paste -sd ' ')
if [ "$answers" != "$first $second $first" ]; then
	say "not the expected answers: $answers"
	exit 1
fi
say "one address or none, never the old one after the switch"
grep -q 'at most 1 addresses' "$log"

step "Done. Cleaning up."
