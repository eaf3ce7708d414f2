#!/usr/bin/env bash
# Runs the checks from which older files are exempt: errcheck, staticcheck outside the main module, and
# ShellCheck on scripts without a .sh suffix. Untracked files count, and a file that has only moved is not new.
#
#   scripts/test/lint-new.sh STATICCHECK ERRCHECK TAGS     the programs, and the main module's build tags
set -euo pipefail
cd "$(dirname "$0")/../.."
staticcheck=$1 errcheck=$2 main_tags=$3
baseline=495467b9c9935989dd69f88f930d7dc07f005ebd # the last commit without these checks
status=0

if ! git cat-file -e $baseline; then
	echo "lint-new: needs the git history: run git fetch --unshallow" >&2
	exit 1
fi
declare -A new_go_files # absolute paths, one on each line, by the module's directory
while IFS= read -r -d '' file; do
	[ -f "$file" ] || continue # a link to a directory
	case $file in
	*.sh | */testdata/*.go) ;;
	*.go) new_go_files[$(dirname "$(go -C "$(dirname "$file")" env GOMOD)")]+=$(realpath "$file")$'\n' ;;
	*) if head -n 1 "$file" | grep -qE '^#!.*[/ ](ba|da|k)?sh\b'; then shellcheck "$file" || status=1; fi ;;
	esac
done < <(
	git diff -z --name-only --find-renames -l0 --diff-filter=A $baseline
	git ls-files -z --others --exclude-standard
)

# check runs a linter on the packages of the new files. It drops only findings in other files, so
# that a linter which cannot do its work still fails the check.
check() { # PROGRAM FLAG...
	local report line finding='^([^:]+\.go):[0-9]+:[0-9]+:' result=0
	report=$("$@" -tags "$tags" "${packages[@]}") || result=$?
	if [ $result = 0 ]; then return; fi
	if [ $result != 1 ]; then status=1; fi
	while IFS= read -r line; do
		if [[ $line != *'(compile)' && $line =~ $finding ]]; then
			[[ ${new_go_files[$module]} = *"$(realpath -m "${BASH_REMATCH[1]#$'\t'}")"$'\n'* ]] || continue
		fi
		echo "${1##*/}: $line"
		status=1
	done <<<"$report"
}

root=$(pwd -P)
for module in "${!new_go_files[@]}"; do
	cd -P "$module"
	mapfile -t files < <(printf %s "${new_go_files[$module]}")
	# The tag portable replaces files, so those need a pass of their own.
	portable='^//go:build.* portable'
	mapfile -t packages < <(grep -l "$portable" "${files[@]}" | xargs -rd '\n' dirname | sort -u)
	if [ ${#packages[@]} != 0 ]; then tags=portable check "$errcheck" -abspath; fi
	mapfile -t packages < <(grep -L "$portable" "${files[@]}" | xargs -d '\n' dirname | sort -u)
	# This tag of test/compat adds Traefik and Prometheus, which take minutes to analyze.
	tags=$main_tags
	if grep -q '^//go:build.*programs' "${files[@]}"; then tags+=,programs; fi
	check "$errcheck" -abspath
	if [ "$PWD" != "$root" ]; then check "$staticcheck"; fi
done
exit $status
