#!/bin/sh
# Replaces the containers of a Compose service without losing a request, even if the program exits at once at SIGTERM.
# Run it in the project's directory after you have changed the image or the settings; docs/restarts.md explains it.
# The service needs a check or a HEALTHCHECK, or else new containers get requests before they listen.
#
#   redeploy.sh SERVICE [SECONDS]      SECONDS: what the proxy needs to notice, plus your longest request (default 4)
set -eu
service=${1:?usage: redeploy.sh SERVICE [SECONDS]}
seconds=${2:-4}
compose=${COMPOSE:-docker compose}

# After an interrupt, the terminal or the reader of a pipe may be gone.
trap '' PIPE
say() { echo "redeploy.sh: $*" >&2 || true; }
fail() { say "$@"; exit 1; }

all() { $compose ps -aq "$service" 2>/dev/null; } # a warning into a closed pipe would end Compose
new_ones() { all | grep -vxF "$old" || true; }
old_ones() { all | grep -xF "$old" || true; }

# discard removes the containers that the function $1 lists. Those that serve get time to finish their requests.
discard() {
	"$1" | xargs -r -n 1 berth drain -yes -reason redeploy >/dev/null 2>&1 || true # some may not be registered
	sleep "$seconds"
	remove "$1"
}

remove() {
	"$1" | xargs -r docker stop >/dev/null
	"$1" | xargs -r docker rm >/dev/null
}

roll_back() {
	say "$1: removing the new containers"
	discard new_ones
	fail "the old containers still serve"
}

echo "$seconds" | grep -qxE '[0-9]+(\.[0-9]+)?' || fail "SECONDS must be a number, not $seconds"
old=$($compose ps -q "$service")
[ -n "$old" ] || fail "$service has no running container: start it with $compose up -d"
[ -z "$(new_ones)" ] || fail "Compose would start the stopped containers of $service again: run $compose rm $service"
# shellcheck disable=SC2016 # these are the template's variables
settings='{{range $k, $v := .Config.Labels}}{{$k}}={{println $v}}{{end}}{{range .Config.Env}}{{println .}}{{end}}'
if id=$(echo "$old" | xargs docker inspect -f "$settings" | grep -m 1 -E '^SERVICE_([0-9]+_((TCP|UDP)_)?)?ID=[^{]+$'); then
	fail "old and new containers cannot share $id: remove that setting, and run $compose up -d once"
fi

# Start as many new containers beside the old ones.
trap 'roll_back interrupted' INT TERM HUP
if ! $compose up -d --no-deps --no-recreate --scale "$service=$(($(echo "$old" | wc -l) * 2))" "$service" ||
	! new_ones | xargs -n 1 berth wait; then
	roll_back "the new version did not become healthy"
fi

# Take the old ones out of DNS on every host, let the proxy notice, and only then stop them. None may stay behind
# drained: the next `up -d` would keep those, and remove the new ones.
trap 'say "interrupted: finishing first"; discard old_ones; fail "the new containers serve"' INT TERM HUP
if ! echo "$old" | xargs berth drain -wait -reason redeploy; then
	echo "$old" | xargs berth drain -end ||
		fail "old and new containers are both running: repair what berth says, then drain and remove the old ones"
	trap 'roll_back interrupted' INT TERM HUP
	roll_back "the drain failed"
fi
sleep "$seconds"
{ echo "$old" | xargs docker stop && echo "$old" | xargs docker rm; } >/dev/null ||
	fail "the old containers are drained but not removed: remove them before the next $compose up -d"
echo "Replaced the containers of $service."
