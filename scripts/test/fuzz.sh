#!/usr/bin/env bash
# Runs every fuzz target of the tree for the time given (default 30s each).
set -euo pipefail
cd "$(dirname "$0")/../.."
time=${1:-30s}
grep -rlE '^func Fuzz' --include='*_test.go' . | xargs -rn1 dirname | sort -u | while read -r dir; do
	for target in $(grep -hoE '^func Fuzz[A-Za-z0-9_]*' "$dir"/*_test.go | awk '{print $2}'); do
		# Without a limit most of the time would go into making inputs shorter.
		echo "==> $dir $target"
		go test -run '^$' -fuzzminimizetime 1x -fuzz "^$target\$" -fuzztime "$time" "$dir"
	done
done
