#!/usr/bin/env bash
# Succeeds as soon as one of apt's sources responds, and exits with status 4 after 15 seconds
# otherwise. Where packets are dropped, apt itself would retry for minutes.
set -euo pipefail

dir=$(mktemp -d)
trap 'jobs -pr | xargs -r kill 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
mapfile -t urls <<<"$(apt-get update --print-uris | sed -n "s/^'\(.*InRelease\)'.*/\1/p")"
if [ -n "${DEBIAN_MIRROR:-}" ]; then urls+=("$DEBIAN_MIRROR/dists/trixie/InRelease"); fi
for i in "${!urls[@]}"; do
	timeout 15 /usr/lib/apt/apt-helper download-file "${urls[i]}" "$dir/$i" >/dev/null 2>&1 &
done
for _ in "${urls[@]}"; do
	if wait -n; then exit 0; fi
done
echo "none of apt's sources responds: check the network, and apt's proxy" >&2
exit 4
