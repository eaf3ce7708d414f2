#!/usr/bin/env bash
# Runs every fuzz target of the tree for the time given (default 30s each), and lists those that failed.
set -euo pipefail
cd "$(dirname "$0")/../.."
time=${1:-30s}

fuzz() {
	# Without a limit most of the time would go into making inputs shorter.
	go -C "$1" test -vet off -run '^$' -fuzzminimizetime 1x -fuzz "^$2\$" -fuzztime "$time" </dev/null
}

failed=()
while IFS=: read -r file declaration; do
	dir=$(dirname "$file") target=${declaration#func }
	echo "==> $dir $target"
	fuzz "$dir" "$target" || failed+=("$dir $target")
done < <(grep -roE '^func Fuzz\w*' --include='*_test.go' . | sort)
if [ ${#failed[@]} -gt 0 ]; then
	printf 'FAIL: %s\n' "${failed[@]}" >&2
	exit 1
fi
