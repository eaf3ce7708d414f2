#!/usr/bin/env bash
# Runs vet on a module, but not on its dependencies. The go command would analyze
# thousands of them, only to learn which of their functions wrap printf.
#
#   scripts/test/vet-module.sh DIRECTORY [FLAG...]
set -euo pipefail

if [ -z "${BERTH_VET:-}" ]; then
	BERTH_VET=$(go tool -n vet) exec go -C "$1" vet -vettool "$(realpath "$0")" "${@:2}" ./...
fi
# The go command calls this script in place of vet, with a description of one package.
config=${*: -1}
if [[ $config = *.cfg && $(<"$config") = *'"VetxOnly": true'* ]]; then exit 0; fi
exec "$BERTH_VET" "$@"
