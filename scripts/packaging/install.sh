#!/usr/bin/env bash
# `make install`. It builds first, unless Go is missing or the checkout is another user's, as under
# sudo. Then it installs what `make` has staged, and writes nothing here.
set -euo pipefail
cd "$(dirname "$0")/../.."
stage=build/stage/current

if [ -O . ] && command -v "${GO:-go}" >/dev/null; then
	scripts/packaging/dist.sh stage
elif [ ! -e $stage/install.sh ]; then
	echo "berth: nothing is built yet: run 'make' as the owner of this directory, with Go on the PATH" >&2
	exit 1
else
	changed=$(find . \( -name '.?*' -o -path ./build -o -name testdata \) -prune -o -type f ! -name '*_test.go' \
		\( -name '*.go' -o -name go.mod -o -path './internal/*' -o -path './httpapi/*' -o -path './packaging/*' \) \
		-newer $stage/install.sh -print -quit)
	if [ -n "$changed" ]; then
		echo "berth: $changed is newer than the build: run 'make' again" >&2
		exit 1
	fi
fi
exec $stage/install.sh
