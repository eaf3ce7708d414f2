#!/usr/bin/env bash
# Prints the Debian mirror: DEBIAN_MIRROR, or the one that apt is configured with, or Debian's default.
set -euo pipefail
cd "$(dirname "$0")/../.."

sources() {
	# shellcheck disable=SC2016 # apt expands the fields
	apt-get indextargets --format '$(LABEL)|$(REPO_URI)'
}

mirror=${DEBIAN_MIRROR:-}
if [ -z "$mirror" ]; then
	known=$(sources)
	if [ -z "$known" ]; then # apt knows a source's label only after an update
		scripts/apt-reachable.sh
		flock -o scripts apt-get update -qq >/dev/null 2>&1 || true
		known=$(sources)
	fi
	mirror=$(awk -F '|' '$1 == "Debian" {print $2; exit}' <<<"$known")
fi
if [[ $mirror == mirror+file:* ]]; then # Debian's cloud images name a file of mirrors
	list=${mirror#mirror+file:}
	mirror=$(awk '/^[a-z]/ {print $1; exit}' "${list%/}")
fi
mirror=${mirror:-http://deb.debian.org/debian}
echo "${mirror%/}"
