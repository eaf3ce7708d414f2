#!/bin/sh
# The only container of the demo that prints. It waits until requests by name arrive, says what to try, and stays for
# `docker compose exec shell`.
set -u
trap exit TERM INT

# await WHAT COMMAND... repeats the command until it succeeds. After a minute it says what is missing.
await() {
	what=$1 deadline=$(($(date +%s) + 60))
	shift
	until output=$("$@" 2>&1); do
		if [ -n "$deadline" ] && [ "$(date +%s)" -ge "$deadline" ]; then
			printf 'Still waiting for %s:\n%s\n' "$what" "$output"
			echo 'See "docker compose ps -a", and an agent with "docker compose logs dc1-client-1".'
			echo 'If the images are from an earlier version, run "docker compose up --build".'
			deadline=
		fi
		sleep 0.5
	done
}

# At a second start, the stored catalog has old addresses for a moment, so it matters who responds.
web_responds() { curl -fsS -m 2 "web.service.$1.consul:8080" | grep -x "web of $1"; }

echo "Starting two datacenters..."
await "the agent dc1-client-1" berth health
await "web in dc1" web_responds dc1
await "web in dc2" web_responds dc2
await "the failover to dc2" berth failover web dc2

cat <<'END'

berth is ready. The web UI is at http://127.0.0.1:8501/ui/
Try these in another terminal, in this directory.

1. Call a service by name. It responds with "web of dc1".
   docker compose exec shell curl -sS web.service.consul:8080

2. Name a container of your own with a label, and call it.
   docker run -d --name hello --network berth-demo -l SERVICE_8080_NAME=hello berth-webapp
   docker compose exec shell berth wait hello
   docker compose exec shell curl -sS hello.service.consul:8080

3. Stop web in dc1. The same name then gives "web of dc2".
   docker compose stop dc1-web
   docker compose exec shell curl -sS web.service.consul:8080
   docker compose start dc1-web

Broken on purpose: mailer crashes, shop-2 fails its health check,
and news has a misspelt label. The web UI explains each, as does:
   docker compose exec shell berth doctor

To remove the demo and its data:
   docker rm -f hello; docker compose down -v

END

# A shell runs its traps during `wait`, but not during a command in the foreground.
while :; do
	sleep 3600 &
	wait
done
