#!/usr/bin/env bash
# `make install`. It builds first, unless Go is missing or the checkout is another user's, as under
# sudo. Then it installs what `make` has staged, and writes nothing here. With the argument
# uninstall, it is `make uninstall`.
set -euo pipefail
cd "$(dirname "$0")/../.."
stage=build/stage/current

may_build() { [ -O . ] && command -v "${GO:-go}" >/dev/null; }

not_built() {
	echo "berth: nothing is built yet: run 'make' as the owner of this directory, with Go on the PATH" >&2
	exit 1
}

# A Mac has no service, so it gets only the program.
if [ "$(uname -s)" = Darwin ]; then
	program=${DESTDIR:-}${PREFIX:-/usr/local}/bin/berth
	if [ "${1:-}" = uninstall ]; then
		rm -f "$program"
		echo "Removed $program."
		exit
	fi
	if may_build; then make build; elif [ ! -e bin/berth ]; then not_built; fi
	mkdir -p "${program%/*}"
	install -m 755 bin/berth "$program"
	echo "Installed $program. To try it, run: berth agent -dev"
	exit
fi

if [ "${1:-}" = uninstall ]; then
	exec packaging/install.sh uninstall
elif may_build; then
	scripts/packaging/dist.sh stage
elif [ ! -e $stage/install.sh ]; then
	not_built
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
