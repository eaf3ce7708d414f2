#!/usr/bin/env bash
# Makes this machine ready for demos and tests: Go, a Docker engine that answers, and the Debian
# packages in the arguments. Needs root and apt for what is missing; without them it says what is
# missing and exits 1. With --optional only Go is required, unless CI=true.
#
#   scripts/setup.sh [--optional] [PACKAGE...]
set -euo pipefail
cd "$(dirname "$0")/.."

optional=
if [ "${1:-}" = --optional ]; then
	shift
	[ "${CI:-}" = true ] || optional=1
fi

say() { printf '==> %s\n' "$*" >&2; }
missing=()
ubuntu() { grep -qsx ID=ubuntu /etc/os-release; }
can_install() { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; }

# Others may ask apt at the same time, and apt refuses the second one. A new machine often runs its own updates.
apt() { flock -o scripts apt-get -o DPkg::Lock::Timeout=300 "$@" >/dev/null; }
updated='' offline=''
install() { # package...
	if can_install && [ -z "$updated$offline" ]; then scripts/apt-reachable.sh || offline=1; fi
	if ! can_install || [ -n "$offline" ]; then
		missing+=("$@")
		return 0
	fi
	say "installing $*"
	if [ -z "$updated" ]; then
		apt update -qq || true
		updated=1
	fi
	# apt would otherwise resolve a conflict by removing what the user has, such as docker-ce.
	DEBIAN_FRONTEND=noninteractive apt install -y -qq --no-remove --no-install-recommends "$@" || missing+=("$@")
}
need() { # command package
	command -v "$1" >/dev/null || install "$2"
}

docker_answers() { timeout 10 docker version --format '{{.Server.Version}}' >/dev/null 2>&1; }

start_docker() {
	say "starting the Docker engine"
	if [ -d /run/systemd/system ]; then
		systemctl start docker || true
	elif [ -x /etc/init.d/docker ]; then
		/etc/init.d/docker start >/dev/null 2>&1 || true
	fi
	for _ in 1 2 3 4 5; do docker_answers && return 0; sleep 1; done
	setsid dockerd >/var/log/dockerd-berth.log 2>&1 </dev/null &
	for _ in $(seq 60); do docker_answers && return 0; sleep 0.5; done
	return 1
}

if ! command -v go >/dev/null && [ -x /usr/local/go/bin/go ]; then
	say "Go is at /usr/local/go/bin: put it on the PATH"
	missing+=("go on the PATH")
elif ! command -v go >/dev/null; then
	missing+=("Go 1.27 or newer from https://go.dev/dl")
fi
need make make
wanted=()
for p in "$@"; do
	# These two often come from elsewhere: Compose from Docker's own packages, and Chromium from a snap or an archive.
	case $p in
	docker-compose)
		if docker compose version >/dev/null 2>&1; then continue; fi
		if ubuntu; then p=docker-compose-v2; fi
		;;
	chromium)
		if command -v "${CHROMIUM:-chromium}" >/dev/null; then continue; fi
		if ubuntu; then p=chromium-browser; fi
		;;
	esac
	dpkg-query -W -f='${Status}' "$p" 2>/dev/null | grep -q 'ok installed' || wanted+=("$p")
done
[ ${#wanted[@]} = 0 ] || install "${wanted[@]}"
if [ "${BERTH_NO_DOCKER:-}" != 1 ]; then
	need docker docker.io
	if can_install; then need docker docker-cli; fi # a package of its own since Debian 13
	if command -v docker >/dev/null && ! docker_answers; then
		if [ "$(id -u)" = 0 ]; then
			start_docker || missing+=("a Docker engine that answers (dockerd did not start, see /var/log/dockerd-berth.log)")
		else
			missing+=("a Docker engine that answers: start dockerd, and let this user use its socket (group docker)")
		fi
	fi
fi
if [ ${#missing[@]} -gt 0 ]; then
	printf 'missing on this machine:\n' >&2
	printf '  - %s\n' "${missing[@]}" >&2
	if [ -z "$optional" ] || ! command -v go >/dev/null; then exit 1; fi
	say "continuing: tests that need these will be skipped"
fi
