#!/usr/bin/env bash
# Succeeds as soon as one of the URLs responds, by default one of apt's sources, and exits with status 4 after
# 15 seconds otherwise. Where packets are dropped, apt itself would retry for minutes.
#
#   scripts/apt-reachable.sh [URL...]
set -euo pipefail

dir=$(mktemp -d)
trap 'jobs -pr | xargs -r kill 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
urls=("$@")
if [ $# = 0 ]; then
	sources=$(apt-get update --print-uris | sed -n "s/^'\(.*InRelease\)'.*/\1/p")
	[ -n "$sources" ] || exit 0 # Without a source, apt has nothing to wait for.
	mapfile -t urls <<<"$sources"
fi
for i in "${!urls[@]}"; do
	timeout 15 /usr/lib/apt/apt-helper download-file "${urls[i]}" "$dir/$i" >/dev/null 2>&1 &
done
for _ in "${urls[@]}"; do
	if wait -n; then exit 0; fi
done
echo "no response from ${*:-the sources of apt}: check the network, and apt's proxy" >&2
exit 4
