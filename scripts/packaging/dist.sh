#!/usr/bin/env bash
# Stages the files of an installation in build/stage/VERSION/ARCH, and packs them. make runs it.
#
#   dist.sh stage    for `make install`: build/stage/current points to this machine's files
#   dist.sh deb      the Debian package for ARCH, or for this machine
#   dist.sh dist     tar.gz, deb and rpm for each word of ARCH, or for amd64, arm64 and armv7;
#                    only a tar.gz for darwin-amd64 and darwin-arm64, which are also in that default
#
# The same commit and the same release of Go give the same bytes.
set -euo pipefail
cd "$(dirname "$0")/../.."
umask 022
export LC_ALL=C
go=${GO:-go} version=${VERSION:?} commit=${COMMIT:-} out=${DIST:-dist}

fail() {
	echo "berth: $*" >&2
	exit 1
}

if [ "$(uname -s)" = Darwin ]; then
	[ "$1" = stage ] || fail "packages are made on Linux: on a Mac, use 'make build'"
	exit 0 # there `make install` needs only bin/berth
fi
[[ $version =~ ^[0-9A-Za-z][0-9A-Za-z.+~:_-]*$ ]] || fail "VERSION=$version is not a version such as 1.2.3"
[[ $1 = stage || $version = [0-9]* ]] || fail "VERSION=$version: a package's version starts with a digit"
command -v "$go" >/dev/null || fail "$go is not on the PATH: building needs Go 1.27 or newer"

# `git archive` writes the commit and its time into packaging/archived-commit.
if [ -e .git ]; then
	epoch=$(git -c log.showSignature=false log -1 --format=%ct 2>/dev/null || true)
elif [[ $(<packaging/archived-commit) =~ ^([0-9a-f]+)\ ([0-9]+)$ ]]; then
	commit=${commit:-${BASH_REMATCH[1]}} epoch=${BASH_REMATCH[2]}
fi
commit=${commit:0:8}
epoch=${SOURCE_DATE_EPOCH:-${epoch:-946684800}} # or else 2000-01-01

# The Makefile's flags, so that the build cache is shared, and none of the user's.
export GOFLAGS='-buildvcs=false -trimpath -gcflags=all=-dwarf=false'
export CGO_ENABLED=0 GOOS=linux GOAMD64=v1 GOARM64=v8.0 GOWORK=off GOFIPS140=off
unset GOEXPERIMENT
GOARCH=$("$go" env GOHOSTARCH)
export GOARCH
native=$GOARCH stages=build/stage/$version

canonical() { # ARCH
	case $1 in
	x86_64) echo amd64 ;;
	aarch64) echo arm64 ;;
	armhf | armv7l | armv7hl) echo armv7 ;;
	amd64 | arm64 | armv7 | darwin-amd64 | darwin-arm64) echo "$1" ;;
	*)
		"$go" tool dist list | grep -Fx -- "linux/$1" >/dev/null ||
			fail "ARCH=$1 is unknown: use amd64, arm64, armv7, darwin-amd64 or darwin-arm64"
		echo "$1"
		;;
	esac
}

go_for() { # ARCH ARGUMENT...
	case $1 in
	armv7) GOARCH=arm GOARM=7 "$go" "${@:2}" ;;
	darwin-*) GOOS=darwin GOARCH=${1#darwin-} "$go" "${@:2}" ;;
	*) GOARCH=$1 "$go" "${@:2}" ;;
	esac
}

compile() { # ARCH
	local binary=$stages/$1/bin/berth
	mkdir -p "${binary%/*}"
	# The go command does not link again if the build ID of the file shows that it is current.
	if [ "$1" = "$native" ] && [ bin/berth -nt "$binary" ]; then cp bin/berth "$binary"; fi
	go_for "$1" build -o "$binary" \
		-ldflags "-s -w -X main.version=$version -X berth/internal/version.commit=$commit" ./cmd/berth
	chmod 755 "$binary"
}

stage() { # ARCH
	local dir=$stages/$1
	if [ "$1" != "$native" ]; then compile "$1"; fi
	rm -rf "${dir:?}/lib" "$dir/share"
	mkdir -p "$dir/share/berth" "$dir/share/doc/berth" "$dir/share/man/man1"
	env -i "$stages/$native/bin/berth" docs man >"$dir/share/man/man1/berth.1"
	"$go" run ./packaging/completion "$dir/share"
	install -m 644 LICENSE "$dir/share/doc/berth/"
	# The manual keeps the layout of the repository, so that its relative links work.
	scripts/packaging/manual.sh | while read -r file; do
		install -D -m 644 "$file" "$dir/share/doc/berth/$file"
		echo "share/doc/berth/$file"
	done >"$dir/share/berth/manual.list"
	go_for "$1" list -deps -json=ImportPath,Dir,Module ./cmd/berth |
		"$go" run ./packaging/licenses "$("$go" env GOROOT)" >"$dir/share/doc/berth/THIRD-PARTY-LICENSES"
	# The remaining files set up the service, which a Mac does not have.
	if [[ $1 = darwin-* ]]; then
		rm -r "$dir/share/berth"
		return
	fi
	mkdir -p "$dir/lib/systemd/system"
	install -m 644 packaging/berth.service packaging/berth-{shutdown,podman}.service "$dir/lib/systemd/system/"
	install -m 644 packaging/berth.yaml internal/config/newinstall/defaults.yaml "$dir/share/berth/"
	install -m 755 packaging/service.sh "$dir/share/berth/"
	install -m 755 packaging/install.sh "$dir/"
}

pack() { # ARCH FORMAT...
	local os=linux formats=("${@:2}")
	if [[ $1 = darwin-* ]]; then os=darwin formats=(tar.gz); fi
	"$go" -C packaging/pack run . -source "$PWD" -stage "$PWD/$stages/$1" -out "$out" -os $os -arch "${1#darwin-}" \
		-version "$version" -commit "$commit" -time "$epoch" -homepage "${HOMEPAGE:-}" \
		${GZIP_LEVEL:+-gzip "$GZIP_LEVEL"} "${formats[@]}"
}

case $1 in
stage) wanted=$native ;;
deb) wanted=${ARCH:-$native} ;;
dist) wanted=${ARCH:-amd64 arm64 armv7 darwin-amd64 darwin-arm64} ;;
*) fail "usage: dist.sh stage|deb|dist" ;;
esac
[[ $1 != deb || $wanted != *darwin* ]] || fail "macOS has no deb: use 'make dist'"
read -ra arches <<<"$wanted"
for i in "${!arches[@]}"; do arches[i]=$(canonical "${arches[i]}"); done

mkdir -p "$stages"
exec 9<build/stage
flock 9
if [ "$1" = stage ]; then rm -f build/stage/current; else mkdir -p "$out" && out=$(realpath "$out"); fi
compile "$native"
for arch in "${arches[@]}"; do stage "$arch"; done

case $1 in
stage) ln -s "$version/$native" build/stage/current ;;
deb) for arch in "${arches[@]}"; do pack "$arch" deb; done | while read -r file; do echo "${DIST:-dist}/$file"; done ;;
dist)
	rm -f "$out/SHA256SUMS"
	files=$(for arch in "${arches[@]}"; do pack "$arch" tar.gz deb rpm || exit; done | sort -u)
	(cd "$out" && xargs sha256sum <<<"$files" | tee SHA256SUMS)
	;;
esac
