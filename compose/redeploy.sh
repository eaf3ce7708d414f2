#!/bin/sh
# Replaces the containers of a Compose service without losing a request, even if the program exits at once at SIGTERM.
# Run it in the project's directory after you have changed the image or the settings; docs/restarts.md explains it.
#
#   redeploy.sh SERVICE [SECONDS]      SECONDS: what the proxy needs to notice, plus your longest request (default 4)
set -eu
service=${1:?usage: redeploy.sh SERVICE [SECONDS]}
compose=${COMPOSE:-docker compose}

fail() { echo "redeploy.sh: $*" >&2; exit 1; }

old=$($compose ps -q "$service")
others() { $compose ps -aq "$service" | grep -vxF "$old" || true; }
[ -n "$old" ] || fail "$service has no running container: start it with $compose up -d"
[ -z "$(others)" ] || fail "Compose would start the stopped containers of $service again: run $compose rm $service"

# Start as many new containers beside the old ones.
if ! $compose up -d --no-deps --no-recreate --scale "$service=$(($(echo "$old" | wc -l) * 2))" "$service" ||
	! others | xargs -n 1 berth wait; then
	others | xargs -r docker rm -f
	fail "the new containers did not become healthy and were removed; the old ones still serve"
fi

# Take the old ones out of DNS on every host, let the proxy notice, and only then stop them.
echo "$old" | xargs berth drain -wait -reason redeploy ||
	fail "old and new containers are both running: repair what berth says, then drain and remove the old ones"
sleep "${2:-4}"
echo "$old" | xargs docker stop >/dev/null
echo "$old" | xargs docker rm
