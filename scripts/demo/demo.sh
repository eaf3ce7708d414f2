#!/usr/bin/env bash
# Shows the main job on this machine: an agent, two labelled containers, their names in DNS,
# one stopped and gone. Looks at no other containers, uses free ports, and removes everything it made.
set -euo pipefail
cd "$(dirname "$0")/../.."

. scripts/demo/demolib.sh

berth=bin/berth
log=$(mktemp)
agent=
one=demo-web-1-$$ two=demo-web-2-$$ # other demos may run here
taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
port=$((18000 + $$ % 100 * 10)) # demos that start together also begin at different ones
while taken $port || taken $((port + 1)) || taken $((port + 2)) || taken $((port + 3)) || taken $((port + 4)); do port=$((port + 10)); done
export BERTH_HTTP_ADDR=127.0.0.1:$port

cleanup() {
	status=$?
	docker rm -f $one $two >/dev/null 2>&1 || true
	if [ -n "$agent" ]; then
		kill "$agent" 2>/dev/null || true
		wait "$agent" 2>/dev/null || true
	fi
	if [ "$status" != 0 ]; then
		printf '\nThe demo failed. The agent said:\n'
		tail -n 40 "$log"
	fi
	rm -f "$log"
	exit "$status"
}
trap cleanup EXIT

# until_gone NAME: until the name does not exist any more.
until_gone() { until_ok "$1 is gone" bash -c "! $berth resolve $1"; }

step "1. An image to run: a small web server on scratch"
image=$(scripts/demo/webapp.sh berth-webapp)
echo "built $image"

step "2. One agent: server, registrator, DNS and HTTP API in one process"
run $berth version
printf '%s$ %s agent -dev ...%s\n' "$dim" "$berth" "$off"
$berth agent -dev -node demo -http-port $port -dns-port $((port + 1)) -server-port $((port + 2)) \
	-serf-lan-port $((port + 3)) -serf-wan-port $((port + 4)) -docker-constraint "label(berth.stack)=$$" >"$log" 2>&1 &
agent=$!
until_ok "the agent is ready" $berth health
run $berth members

step "3. Two containers, labelled with the name that they shall have"
run docker run -d --name $one -l berth.stack=$$ -l SERVICE_8080_NAME=web -l SERVICE_TAGS=blue -p 8080 $image
run docker run -d --name $two -l berth.stack=$$ -l SERVICE_8080_NAME=web -l SERVICE_TAGS=green -p 8080 $image

step "4. They are registered; explain says what and why"
until_ok "blue.web.service.consul resolves" $berth resolve blue.web.service.consul
until_ok "green.web.service.consul resolves" $berth resolve green.web.service.consul
run $berth catalog services -tags
run $berth explain $one

step "5. Names: full, by tag, SRV with the published ports, and short"
run $berth resolve web.service.consul
run $berth resolve blue.web.service.consul
run $berth resolve web.service.consul SRV
run $berth resolve web.
run $berth explain web.service.consul
look $BERTH_HTTP_ADDR

step "6. One container stops: its instance is gone, the other one stays"
run docker stop $one
until_gone blue.web.service.consul
run $berth resolve web.service.consul SRV

step "7. The other one stops too: the name does not exist any more"
run docker stop $two
until_gone web.service.consul
run $berth resolve web.service.consul || echo "(exit status $?: the name is gone, as it should be)"
run $berth explain $two || true

step "Done. Cleaning up."
