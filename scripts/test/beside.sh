#!/usr/bin/env bash
# Runs targets of the Makefile side by side, two at a time, after `make build`: clusters under test lose their
# leaders where more compete. Prints the output of each target in one piece when it has ended, and at the end
# which of them failed: with RESULTS=FILE, of all calls that had this file.
#
#   scripts/test/beside.sh TARGET...
set -uo pipefail
cd "$(dirname "$0")/../.."
dir=$(mktemp -d)
results=${RESULTS:-$dir/.results}
trap 'rm -rf "$dir"' EXIT
trap 'trap - TERM; kill 0' INT TERM

for target in "$@"; do
	if [ "$(jobs -rp | wc -l)" -ge 2 ]; then wait -n; fi
	{
		began=$SECONDS status=passed
		${MAKE:-make} --no-print-directory -o build "$target" >"$dir/$target" 2>&1 </dev/null || status=FAILED
		flock scripts/test/beside.sh cat <(printf '\n==> make %s\n' "$target") "$dir/$target"
		printf '%s  make %s, %d min %02d s\n' $status "$target" $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) >>"$results"
	} &
done
wait
printf '\n'
sort -r "$results" # failures come last
! grep -q FAILED "$results"
