#!/usr/bin/env bash
# Builds an image from the local Go toolchain, for machines that cannot pull a golang image. What
# it holds is what that target of the Dockerfile holds. Nothing is built again that did not change.
#
#   scripts/packaging/image.sh [IMAGE [default|dropin]]        BASE_IMAGE names the base of dropin
set -euo pipefail
cd "$(dirname "$0")/../.."
image=${1:-berth} target=${2:-default}
read -r version commit < <(make -s --no-print-directory version)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

make -s --no-print-directory build
# One archive in place of the stage's copies: an archive keeps the right to bind port 53, which the
# classic builder drops from copied files. Equal content makes equal archives.
mkdir "$dir/root"
cp bin/berth "$dir/root/"
CGO_ENABLED=0 go run -trimpath ./internal/host/setcap "$dir/root/berth"
archive() { # UID GID FILE...
	tar --format=posix --sort=name --mtime=@0 --pax-option=delete=atime,delete=ctime \
		--xattrs --xattrs-include=security.capability --numeric-owner --owner "$1" --group "$2" \
		-rf "$dir/root.tar" -C "$dir/root" "${@:3}"
}
case $target in
default)
	packaging/image/layout.sh default "$dir/root"
	install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$dir/root/etc/ssl/certs/ca-certificates.crt"
	install -d "$dir/root/data"
	install -d -m 775 "$dir/root/consul/config" "$dir/root/consul/data"
	archive 0 0 .berth-image berth bin etc tmp usr
	archive 65532 65532 data
	archive 65532 1000 consul
	sed -n '/^FROM scratch$/,$p' Dockerfile >"$dir/Dockerfile"
	;;
dropin)
	archive 0 0 berth
	cp --parents packaging/image/layout.sh "$dir"
	base=${BASE_IMAGE:-$(scripts/test/standin.sh alpine)}
	echo "FROM $base" >"$dir/Dockerfile"
	sed -e '1,/ AS dropin$/d' -e '/^FROM scratch$/,$d' Dockerfile >>"$dir/Dockerfile"
	;;
*) echo "image: $target is no target: say default or dropin" >&2; exit 1 ;;
esac
rm -rf "$dir/root"
sed -i -e 's|^COPY --from=build /out/bin/ .*|ADD root.tar /|' -e '/^COPY --from=build/d' "$dir/Dockerfile"
scripts/packaging/dockerbuild.sh "$image" "$dir" --build-arg "VERSION=$version" --build-arg "COMMIT=$commit"
docker image inspect -f '{{.Size}} bytes' "$image"
