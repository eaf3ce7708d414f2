#!/usr/bin/env bash
# Runs apt-get on one suite of Debian, and leaves the packages that it downloads in a directory. apt gets a source
# and a state of its own, so the machine's distribution does not matter, and nothing on it changes.
#
#   scripts/test/debian-apt.sh SUITE DIRECTORY download PACKAGE...
#   scripts/test/debian-apt.sh SUITE DIRECTORY install PACKAGE...     also downloads their dependencies
set -euo pipefail
scripts=$(cd "$(dirname "$0")" && pwd)
suite=$1
mkdir -p "$2"
cd "$2"
shift 2

mirror=$("$scripts/mirror.sh")
"$scripts/../apt-reachable.sh" "$mirror/dists/$suite/InRelease"
keyring=$("$scripts/keyring.sh")

state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$state/lists/partial"
cp "$keyring" "$state/keyring.gpg" # A source cannot name a path with spaces, which a checkout may have.
echo "deb [signed-by=$state/keyring.gpg target=Packages] $mirror $suite main" >"$state/sources.list"
# The machine's proxy applies, but its pins and hooks are meant for its own sources.
cat >"$state/apt.conf" <<END
Dir::Etc { SourceList "$state/sources.list"; SourceParts "/dev/null"; Preferences "/dev/null"; PreferencesParts "/dev/null"; };
Dir { State "$state"; State::lists "lists"; State::status "/dev/null"; Cache "$state"; Cache::archives "$PWD"; };
#clear APT::Update;
APT { Default-Release ""; Sandbox::User "root"; Update::Error-Mode "any"; };
APT { Get::Download-Only "true"; Install-Recommends "false"; };
END
apt-get -qq -c "$state/apt.conf" update >&2
apt-get -qq -c "$state/apt.conf" "$@" >&2
