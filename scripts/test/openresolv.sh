#!/usr/bin/env bash
# Downloads the openresolv of Debian unstable, which keeps its records in another directory than Debian 13's.
# It is a shell script, so the package installs on any release. The download is cached.
#
#   scripts/test/openresolv.sh /DIRECTORY     puts openresolv.deb there
set -euo pipefail
cd "$(dirname "$0")/../.."
dir=$PWD/build/debroot/openresolv-unstable

mkdir -p "$dir"
exec 9>"$dir.lock" # another suite may be fetching it
flock 9
if [ ! -f "$dir/openresolv.deb" ]; then
	scripts/test/debian-apt.sh unstable "$dir/apt" download openresolv
	mv "$dir"/apt/openresolv_*.deb "$dir/openresolv.deb"
	rm -rf "$dir/apt"
fi
cp "$dir/openresolv.deb" "$1"
