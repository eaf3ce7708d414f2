#!/usr/bin/env bash
# Builds the image berth-stack-debian:12, a Debian with systemd in which packages and the Ansible
# role are tried out: by debootstrap, since nothing needs to be pulled for it. Needs root.
#
#   scripts/test/debian-image.sh [NAME PACKAGE,... [13]]     berth-stack-NAME:12 or :13, with these packages too
set -euo pipefail
cd "$(dirname "$0")/../.."
release=${3:-12}
suites=([12]=bookworm [13]=trixie)
image=berth-stack-${1:-debian}:$release
packages=$(cksum <<<"${2:-}" | cut -d' ' -f1) # an image with other packages is built again
tar=build/${1:-debian}$release-$packages.tar
mkdir -p build
exec 9>"$tar.lock" # another suite may be building it
flock 9
if [ "$(docker image inspect -f '{{.Comment}}' "$image" 2>/dev/null)" = "$packages" ]; then exit 0; fi
command -v debootstrap >/dev/null || { echo "debian-image: needs debootstrap: apt-get install debootstrap" >&2; exit 1; }
if [ ! -f "$tar" ]; then
	mirror=$(scripts/test/mirror.sh)
	keyring=$(scripts/test/keyring.sh) # If debootstrap finds none by itself, it only warns and verifies nothing.
	dir=$(mktemp -d)
	trap 'rm -rf "$dir"' EXIT
	debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,adduser,python3-minimal,python3-apt,iproute2,procps,ca-certificates,man-db"${2:+,$2}" \
		--keyring="$keyring" "${suites[release]}" "$dir/root" "$mirror" >"$dir/log" 2>&1 || { tail "$dir/log" >&2; exit 1; }
	# The tests that need these services start them.
	find "$dir/root/etc/systemd/system" -type l \( -lname '*/firewalld.service' -o -lname '*/systemd-resolved.service' \) -delete
	find "$dir/root/etc/resolv.conf" -type l -delete
	# Tests install only files. With the archive's index, each host's first apt-get would write 70 MB of caches.
	find "$dir/root/var/lib/apt/lists" "$dir/root/var/cache/apt" -type f -delete
	tar -C "$dir/root" -cf "$tar.part" .
	mv "$tar.part" "$tar"
fi
docker volume rm -f "${image%:*}-usr" >/dev/null # a copy from the old image: see internal/testkit/lab
docker import -m "$packages" "$tar" "$image" >/dev/null
echo "$image"
