#!/bin/sh
# Replaces the containers of a Compose service without losing a request, even if the program exits at once at SIGTERM.
# Run it in the project's directory after you have changed the image or the settings; docs/restarts.md explains it.
# The service needs a check or a HEALTHCHECK, or else new containers get requests before they listen.
#
#   redeploy.sh SERVICE [SECONDS]      SECONDS: what the proxy needs to notice, plus your longest request (default 4)
set -eu
service=${1:-}
seconds=${2:-4}
compose=${COMPOSE:-docker compose}

# After an interrupt, the terminal or the reader of a pipe may be gone.
trap '' PIPE
say() { echo "redeploy.sh: $*" >&2 || true; }
fail() { say "$@"; exit 1; }

all() { $compose ps -aq "$service" 2>/dev/null; } # a warning into a closed pipe would end Compose
new_ones() { ids=$(all) && { echo "$ids" | grep -vxF "$old" || true; }; }
old_ones() { ids=$(all) && { echo "$ids" | grep -xF "$old" || true; }; }

# discard removes the "old" or the "new" containers. Those that serve get time to finish their requests.
discard() {
	"$1_ones" | xargs -r -n 1 berth drain -yes -reason redeploy >/dev/null 2>&1 || true # some may not be registered
	sleep "$seconds"
	{ ids=$("$1_ones") && remove "$ids"; } || left_behind "$1"
}

remove() { { echo "$1" | xargs -r docker stop && echo "$1" | xargs -r docker rm; } >/dev/null; }

# left_behind ends with both versions present, and tells the user to remove the "old" or the "new" one.
left_behind() {
	say "old and new containers remain (the old ones are $(echo "$old" | cut -c 1-12 | xargs))"
	fail "once $compose ps and berth health work, drain and remove the $1 ones; do that before the next up -d"
}

# await_new fails at the first new container that does not get into DNS. It shows its log, which a rollback removes.
await_new() {
	new=$(new_ones) && [ -n "$new" ] || return 1
	for id in $new; do
		berth wait "$id" || { docker logs --tail 20 "$id" >&2; return 1; }
	done
}

roll_back() {
	say "$1: removing the new containers"
	discard new
	fail "the old containers are unchanged"
}

case $service in '' | -*) fail "usage: redeploy.sh SERVICE [SECONDS]" ;; esac
echo "$seconds" | grep -qxE '[0-9]+(\.[0-9]+)?' || fail "SECONDS must be a number, not $seconds"
{ old=$($compose ps -q "$service") && stopped=$(new_ones); } || fail "cannot list the containers of $service"
[ -n "$old" ] || fail "$service has no running container: start it with $compose up -d"
[ -z "$stopped" ] || fail "Compose would start the stopped containers of $service again: run $compose rm $service"
# shellcheck disable=SC2016 # these are the template's variables
template='{{range $k, $v := .Config.Labels}}{{$k}}={{println $v}}{{end}}{{range .Config.Env}}{{println .}}{{end}}'
settings=$(echo "$old" | xargs docker inspect -f "$template") || fail "cannot inspect the containers of $service"
if id=$(printf '%s\n' "$settings" | grep -m 1 -E '^SERVICE_([0-9]+_((TCP|UDP)_)?)?ID=[^{]+$'); then
	fail "old and new containers cannot share $id: remove that setting, and run $compose up -d once"
fi

# Start as many new containers beside the old ones.
trap 'roll_back interrupted' INT TERM HUP
$compose up -d --no-deps --no-recreate --scale "$service=$(($(echo "$old" | wc -l) * 2))" "$service" ||
	roll_back "the new version did not start"
await_new || roll_back "the new version did not get into DNS"

# Take the old ones out of DNS on every host, let the proxy notice, and only then stop them. None may stay behind
# drained: the next `up -d` would keep those, and remove the new ones.
trap 'say "interrupted: finishing first"; discard old; fail "the new containers serve"' INT TERM HUP
if ! echo "$old" | xargs berth drain -wait -reason redeploy; then
	echo "$old" | xargs berth drain -end || left_behind old
	trap 'roll_back interrupted' INT TERM HUP
	roll_back "the drain failed"
fi
sleep "$seconds"
remove "$old" || left_behind old
echo "Replaced the containers of $service."
