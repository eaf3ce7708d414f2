#!/usr/bin/env bash
# Lints and type-checks all JavaScript but that of .ci/js-exempt, with Debian's eslint and tsc.
set -euo pipefail
cd "$(dirname "$0")/../.."

BERTH_NO_DOCKER=1 scripts/setup.sh eslint node-typescript
# Only Debian's own build of Node.js looks there by itself.
export NODE_PATH=/usr/share/nodejs
# Versions from npm, such as the tsc of GitHub's runners, have other rules and come first on the PATH.
PATH=/usr/bin:$PATH

mapfile -t files < <(git ls-files --cached --others --exclude-standard '*.js' | grep -vxFf .ci/js-exempt)
eslint --format unix "${files[@]}"

# tsc reports on every file that is imported, so its findings in exempt files are dropped. A
# finding is a line that begins with the file's name, and the indented lines below it. Syntax
# errors (TS1xxx) count in any file: after one, tsc checks no types at all.
status=0
report=$(tsc --allowJs --checkJs --noEmit --strict --skipLibCheck --pretty false \
	--target es2022 --module es2022 --lib es2022,dom,dom.iterable "${files[@]}") || status=$?
if [ "$status" != 0 ] && [ -z "$report" ]; then
	exit "$status" # tsc itself failed
fi
awk -F '(' '
	NR == FNR { exempt[$0]; next }
	/^[^ ]/ { shown = !($1 in exempt) || /error TS1[0-9][0-9][0-9]:/ }
	shown { print; failed = 1 }
	END { exit failed }
' .ci/js-exempt - <<<"$report"
