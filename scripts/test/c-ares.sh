#!/usr/bin/env bash
# Unpacks Debian 13's c-ares, and the libc that it was built for, into build/debroot/c-ares for static
# linking. Unlike Debian 12's, it adapts its timeouts and changes servers, as the one in Node.js does.
# Without --fetch, as tests call it, it only checks that they are there. It prints the directory.
#
#   scripts/test/c-ares.sh [--fetch]
set -euo pipefail
cd "$(dirname "$0")/../.."
dir=$PWD/build/debroot/c-ares

download() {
	local deb
	echo "==> unpacking c-ares" >&2
	rm -rf "$dir"
	scripts/test/debian-apt.sh trixie "$dir/apt" download libc-ares-dev libc6-dev
	for deb in "$dir"/apt/*.deb; do dpkg-deb -x "$deb" "$dir"; done
	rm -rf "$dir/apt"
	touch "$dir/.complete"
}

if [ "${1:-}" = --fetch ]; then
	mkdir -p "${dir%/*}"
	exec 9>"$dir.lock" # another suite may be fetching it
	flock 9
	[ -f "$dir/.complete" ] || download
elif [ ! -f "$dir/.complete" ]; then
	echo "Debian's c-ares must be fetched first: run \`scripts/test/fetch.sh hosts\` with a network" >&2
	exit 1
fi
echo "$dir"
