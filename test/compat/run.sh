#!/usr/bin/env bash
# Other people's Consul clients against bin/berth: installs what is missing and runs test/compat and the recorded exchanges.
#
#   test/compat/run.sh [FLAG OF go test...]
set -euo pipefail
cd "$(dirname "$0")/../.."

say() { printf '==> %s\n' "$*" >&2; }
tools=$PWD/bin/compat

# unpack PACKAGE PATH TARGET takes a path out of a Debian package, so that no service starts.
unpack() {
	if [ -e "$tools/$3" ]; then return; fi
	say "fetching $1"
	tmp=$(mktemp -d)
	(cd "$tmp" && apt-get download -qq "$1" 2>/dev/null && dpkg -x "$1"_*.deb files)
	mkdir -p "$(dirname "$tools/$3")"
	mv "$tmp/files/$2" "$tools/$3"
	rm -rf "$tmp"
}

# The clients take far longer to compile than to run, so they are not optimized.
unoptimized=('-gcflags=all=-N -l -dwarf=false' -gcflags=std=-dwarf=false)
compile() (
	GOFLAGS="$(go env GOFLAGS) -p=$(nproc)"
	export GOFLAGS GOGC=400 GOMAXPROCS=1
	[ -x "$tools/consul-template" ] || GOBIN=$tools go install "${unoptimized[@]}" github.com/hashicorp/consul-template@v0.41.1
	go -C test/compat/modules test "${unoptimized[@]}" -vet off -c -o "$tools/modules.test" .
	scripts/test/vet-module.sh test/compat "${unoptimized[@]}" -tags programs # which also compiles the dependencies
)

BERTH_NO_DOCKER=1 scripts/setup.sh patroni postgresql postgresql-client python3-psycopg2 python3-consul ansible-core
unpack python3-consul2 usr python-consul2/usr
unpack victoria-metrics usr victoria-metrics/usr
unpack prometheus usr/bin/promtool promtool
collection=ansible_collections/community/general
unpack ansible "usr/lib/python3/dist-packages/$collection" "$collection"
compile

scripts/setup.sh
# Images are pulled here, not by the tests, which skip what is missing.
for program in traefik prometheus; do scripts/test/standin.sh $program >/dev/null || true; done
export BERTH_NO_PULL=1 BERTH_BIN=$PWD/bin/berth
say "recorded exchanges"
go test -vet off -count=1 -run TestBinary_ ./httpapi
say "clients"
cd test/compat
go test "${unoptimized[@]}" -vet off -tags programs -count=1 -parallel 4 "$@" ./...
