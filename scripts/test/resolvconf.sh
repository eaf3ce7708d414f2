#!/usr/bin/env bash
# Downloads both programs that are called resolvconf from Debian unstable, whose openresolv keeps its records in another
# directory than Debian 13's. They are shell scripts, so the packages install on any release. The download is cached.
#
#   scripts/test/resolvconf.sh /DIRECTORY     puts resolvconf.deb and openresolv.deb there
set -euo pipefail
cd "$(dirname "$0")/../.."
dir=$PWD/build/debroot/resolvconf-unstable

mkdir -p "$dir"
exec 9>"$dir.lock" # another suite may be fetching it
flock 9
if [ ! -f "$dir/openresolv.deb" ]; then
	scripts/test/debian-apt.sh unstable "$dir/apt" download resolvconf openresolv
	mv "$dir"/apt/resolvconf_*.deb "$dir/resolvconf.deb"
	mv "$dir"/apt/openresolv_*.deb "$dir/openresolv.deb"
	rm -rf "$dir/apt"
fi
cp "$dir"/*.deb "$1"
