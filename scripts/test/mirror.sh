#!/usr/bin/env bash
# Prints the Debian mirror: DEBIAN_MIRROR, or the one that apt is configured with.
set -euo pipefail

configured() {
	# shellcheck disable=SC2016 # apt expands the field
	apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 2>/dev/null | sed -n 1p
}

mirror=${DEBIAN_MIRROR:-$(configured || true)}
if [ -z "$mirror" ]; then # apt knows a source's label only after an update
	apt-get update -qq >/dev/null 2>&1 || true
	mirror=$(configured || true)
fi
if [[ $mirror == mirror+file:* ]]; then # Debian's cloud images name a file of mirrors
	list=${mirror#mirror+file:}
	mirror=$(awk '/^[a-z]/ {print $1; exit}' "${list%/}")
fi
if [ -z "$mirror" ]; then
	echo "mirror: apt knows no Debian mirror here: set DEBIAN_MIRROR to the URL of one" >&2
	exit 1
fi
echo "${mirror%/}"
