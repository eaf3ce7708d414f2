#!/usr/bin/env bash
# Shows berth's main job: a labelled container gets a name, and another container calls it by that name.
# The agent runs in a Docker network of its own, where port 53 is free and needs no root on this machine. It registers
# no other containers, and the demo removes its containers and its network.
set -euo pipefail
cd "$(dirname "$0")/../.."

# shellcheck source=/dev/null
. scripts/demo/demolib.sh

net=demo-$$ agent=berth-$$ one=web-1-$$ two=web-2-$$ # other demos may run here

cleanup() {
	status=$?
	if [ "$status" != 0 ]; then
		printf '\nThe demo failed. The agent said:\n'
		docker logs --tail 40 "$agent" || true
	fi
	docker rm -f "$one" "$two" "$agent" >/dev/null 2>&1 || true
	docker network rm "$net" >/dev/null 2>&1 || true
	exit "$status"
}
trap cleanup EXIT

berth() { docker exec "$agent" /berth "$@"; }

# start_agent mounts bin/berth into the web server's image, which saves building a second one.
start_agent() {
	local socket
	socket=$(docker context inspect -f '{{.Endpoints.docker.Host}}')
	quietly docker network create "$net"
	quietly docker run -d --name "$agent" --network "$net" -p 127.0.0.1::8500 --security-opt label=disable --userns host \
		-v "$PWD/bin/berth:/berth:ro" -v "${socket#unix://}:/var/run/docker.sock" --entrypoint /berth "$image" \
		agent -dev -ui -node demo -client 0.0.0.0 -dns-port 53 -docker-internal -docker-constraint "label(berth.stack)=$$"
	until_ok "the agent is ready" berth health
	dns=$(docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$agent")
}

# start_web CONTAINER RESPONSE
start_web() {
	run docker run -d --name "$1" --network "$net" -l berth.stack=$$ -l SERVICE_8080_NAME=web --expose 8080 \
		"$image" -name "$2" 8080
}

has_addresses() { [ "$(berth resolve web.service.consul A | grep -cE '^web\.service\.consul\..*\sA\s')" = "$1" ]; }

# Docker passes its client's proxy settings on to containers, and a proxy does not know the name.
request() {
	run docker run --rm --network "$net" --dns "$dns" -e NO_PROXY=consul "$image" -get http://web.service.consul:8080
}

step "1. Start berth in a container. This machine's DNS settings stay as they are."
image=$(scripts/demo/webapp.sh berth-webapp)
start_agent
look "$(docker port "$agent" 8500)"

step "2. Start a web server. The label SERVICE_8080_NAME=web gives it a name."
start_web "$one" hello-from-web-1
until_ok "web.service.consul resolves" has_addresses 1

step "3. Call it by that name from another container, whose DNS server is berth."
request

step "4. Start a second instance with the same label. The name leads to both."
start_web "$two" hello-from-web-2
until_ok "the name has two addresses" has_addresses 2
run berth resolve web.service.consul

step "5. Stop the first instance. Its address leaves DNS."
run docker stop "$one"
until_ok "the name has one address" has_addresses 1

step "6. Send the same request again. The second instance responds."
request

step "Done. To use names on your own host, without --dns, see docs/quickstart.md."
