#!/usr/bin/env bash
# Unpacks packages of apt's sources, with the libraries that this machine lacks, into a folder: programs to
# run from there. Nothing is installed, no service is started. The folder is kept and reused.
# Without --fetch, as tests call it, it only checks that the packages are there.
#
#   scripts/test/debroot.sh [--fetch] FOLDER PACKAGE...
#   LD_LIBRARY_PATH=$(cat FOLDER/.libs) FOLDER/usr/sbin/PROGRAM
set -euo pipefail
fetch=
if [ "${1:-}" = --fetch ]; then fetch=1 && shift; fi
dir=$1
shift
unpacked() { [ -f "$dir/.complete" ] && [ "$(cat "$dir/.complete")" = "$*" ]; }
if unpacked "$@"; then exit 0; fi
if [ -z "$fetch" ]; then
	echo "Debian's $* must be fetched first: run \`make fetch\` with a network" >&2
	exit 1
fi
scripts=$(dirname "$0")
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
exec 9>"$dir.lock" # Another suite may be fetching it.
flock 9
if unpacked "$@"; then exit 0; fi
command -v apt-get >/dev/null || { echo "debroot: needs apt-get of Debian or Ubuntu to fetch $*" >&2; exit 1; }
"$scripts/../apt-reachable.sh"
echo "==> unpacking $*" >&2

# Debian's images turn apt's cache off, and then each call parses all package lists.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/berth/apt
mkdir -p "$cache"
cached=(-o "Dir::Cache::pkgcache=$cache/pkgcache.bin" -o "Dir::Cache::srcpkgcache=$cache/srcpkgcache.bin")
apt-cache() { command apt-cache "${cached[@]}" "$@"; }
apt-get() { command apt-get "${cached[@]}" "$@"; }

# A virtual package has a name, but no version to install.
installable() {
	[ $# = 0 ] || LC_ALL=C apt-cache policy "$@" |
		awk '/^[^ ]/ {name = substr($1, 1, length($1) - 1)} $1 == "Candidate:" && $2 != "(none)" {print name}'
}

download() {
	local installed needed libraries
	installed=$(dpkg-query -W -f='${Status} ${Package}\n' | sed -n 's/.*ok installed //p' | sort -u)
	needed=$(apt-cache depends --recurse --no-recommends --no-suggests --no-conflicts --no-breaks --no-replaces \
		--no-enhances "$@" | sed -nE '/^lib[^:]*$/p' | sort -u)
	mapfile -t libraries < <(comm -13 <(echo "$installed") <(echo "$needed") | grep .)
	mapfile -t libraries < <(installable "${libraries[@]}")
	rm -rf "$dir"
	mkdir -p "$dir/.debs"
	(cd "$dir/.debs" && apt-get download -qq -o APT::Sandbox::User=root "$@" "${libraries[@]}" >/dev/null)
}

exec 8<"$scripts/.." # This is the lock of setup.sh, since apt refuses a second update.
flock 8
# The package lists of a machine's image may be missing, or name versions that the archive has replaced.
if ! download "$@" 2>/dev/null; then
	apt-get update -qq >/dev/null 2>&1 || { echo "debroot: apt-get update failed: run it as root, then again" >&2; exit 1; }
	# Ubuntu has dropped these two packages. They are shell scripts, so Debian's run there too.
	if [[ $* =~ ^(resolvconf|openresolv)$ && -z $(installable "$1") ]]; then
		flock -u 8 # The keyring may have to be fetched by another call of this script.
		"$scripts/debian-apt.sh" bookworm "$dir/.debs" download "$1"
	else
		download "$@"
	fi
fi
for deb in "$dir/.debs"/*.deb; do dpkg-deb -x "$deb" "$dir"; done
rm -rf "$dir/.debs"
{ find "$dir/usr/lib" "$dir/lib" -maxdepth 1 -name '*-linux-gnu*' 2>/dev/null || true; } | paste -sd: >"$dir/.libs"
echo "$*" >"$dir/.complete"
