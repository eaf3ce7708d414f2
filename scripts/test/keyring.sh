#!/usr/bin/env bash
# Prints the path of Debian's archive keyring. Where it is not installed, as on Ubuntu, it is unpacked from the
# machine's own archive, whose signature vouches for it. A keyring may be one release behind, because Debian
# also signs each suite with the key of the release before it.
set -euo pipefail
cd "$(dirname "$0")/../.."

keyring=/usr/share/keyrings/debian-archive-keyring.gpg
if [ ! -f $keyring ]; then
	scripts/test/debroot.sh --fetch build/debroot/keyring debian-archive-keyring
	keyring=$PWD/build/debroot/keyring$keyring
fi
echo "$keyring"
