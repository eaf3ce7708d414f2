#!/usr/bin/env bash
# Unpacks the Docker engine, CLI, Compose and buildx of a Debian suite, and prints the directory to
# put first on the PATH. Nothing is installed: apt runs with a state directory of its own, and runc
# stays the machine's. The result is cached. That of unstable is replaced when it is a day old.
# Without --fetch, as tests call it, it only looks into the cache.
#
#   PATH=$(scripts/test/engine.sh [--fetch] bookworm|trixie|unstable):$PATH
set -euo pipefail
fetch=
if [ "${1:-}" = --fetch ]; then fetch=1 && shift; fi
suite=${1:?usage: scripts/test/engine.sh [--fetch] bookworm|trixie|unstable}
scripts=$(cd "$(dirname "$0")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/berth/engines
dir=$cache/$suite

packages=(docker.io containerd docker-cli docker-compose docker-buildx)
# Debian 12 has the CLI in docker.io, and neither Compose v2 nor buildx.
if [ "$suite" = bookworm ]; then packages=(docker.io containerd); fi

download() {
	local deb
	rm -rf "$dir.debs"
	"$scripts/debian-apt.sh" "$suite" "$dir.debs" download "${packages[@]}"
	rm -rf "$dir" # This comes after the download, so that a machine without a network keeps its engine.
	for deb in "$dir.debs"/*.deb; do dpkg-deb -x "$deb" "$dir"; done
	rm -rf "$dir.debs"
}

# The CLI finds plugins only in fixed directories and by its configuration, so a wrapper names one.
link_programs() {
	mkdir -p "$dir/bin" "$dir/config"
	find "$dir/usr/bin" "$dir/usr/sbin" -type f ! -name docker -exec ln -st "$dir/bin" {} +
	ln -s "$dir/usr/libexec/docker/cli-plugins" "$dir/config/cli-plugins"
	printf '#!/bin/sh\nDOCKER_CONFIG=%q exec %q "$@"\n' "$dir/config" "$dir/usr/bin/docker" \
		>"$dir/bin/docker"
	chmod +x "$dir/bin/docker"
}

cached() {
	[ -f "$dir/.complete" ] || return 1
	[ "$suite" != unstable ] || [ -n "$(find "$dir/.complete" -mtime 0)" ]
}

if [ -z "$fetch" ]; then
	if [ -f "$dir/.complete" ]; then echo "$dir/bin" && exit 0; fi
	echo "the Docker of Debian $suite must be fetched first: run \`make fetch\` with a network" >&2
	exit 1
fi

mkdir -p "$cache"
exec 9>"$dir.lock"
flock 9
if ! cached; then
	if ! command -v apt-get >/dev/null; then
		echo "engine: needs apt. BERTH_TEST_ENGINE=system tests with this machine's own Docker instead" >&2
		exit 1
	fi
	echo "==> unpacking the Docker of Debian $suite into $dir" >&2
	download
	link_programs
	"$dir/bin/dockerd" --version >&2
	touch "$dir/.complete"
fi
echo "$dir/bin"
