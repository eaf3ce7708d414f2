#!/usr/bin/env bash
# Downloads the openresolv of Debian unstable, which keeps its records in another directory than Debian 13's.
# It is a shell script, so the package installs on any release. The download is cached.
#
#   scripts/test/openresolv.sh /DIRECTORY     puts openresolv.deb there
set -euo pipefail
cd "$(dirname "$0")/../.."
dir=$PWD/build/debroot/openresolv-unstable

private_apt() {
	apt-get -qq -o Dir::Etc::SourceList="$dir/apt/sources.list" -o Dir::Etc::SourceParts=- \
		-o Dir::State="$dir/apt" -o Dir::State::status=/dev/null -o Dir::Cache="$dir/apt" \
		-o APT::Default-Release= -o APT::Sandbox::User=root -o APT::Update::Error-Mode=any "$@" >&2
}

mkdir -p "$dir"
exec 9>"$dir.lock" # another suite may be fetching it
flock 9
if [ ! -f "$dir/openresolv.deb" ]; then
	scripts/apt-reachable.sh
	mirror=$(scripts/test/mirror.sh)
	keyring=/usr/share/keyrings/debian-archive-keyring.gpg
	mkdir -p "$dir/apt/lists/partial"
	echo "deb [signed-by=$keyring target=Packages] $mirror unstable main" >"$dir/apt/sources.list"
	private_apt update
	(cd "$dir/apt" && private_apt download openresolv)
	mv "$dir"/apt/openresolv_*.deb "$dir/openresolv.deb"
	rm -rf "$dir/apt"
fi
cp "$dir/openresolv.deb" "$1"
