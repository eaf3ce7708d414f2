#!/usr/bin/env bash
# Builds berth-standin-golang, for the Dockerfiles where the official golang image cannot be pulled
# (scripts/test/standin.sh decides): busybox and bash, the local toolchain, the
# modules and compiled packages of this repository, the public authorities' certificates.
set -euo pipefail
cd "$(dirname "$0")/../.."
image=berth-standin-golang
case $(go env GOVERSION) in go1.27*) ;; *) echo "golang-image: the local toolchain is $(go env GOVERSION), the stand-in needs go1.27" >&2; exit 1 ;; esac

scripts/test/debroot.sh --fetch build/debroot/busybox busybox-static
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
root=$dir/root
mkdir -p "$root"/{bin,tmp,etc/ssl/certs,usr/local/go/pkg,go/pkg/mod/cache/download}
install -m 755 "$(find build/debroot/busybox -type f -path '*/bin/busybox')" "$root/bin/busybox"
for tool in $("$root/bin/busybox" --list); do [ "$tool" = busybox ] || ln -s busybox "$root/bin/$tool"; done
# What dist.sh needs beyond busybox.
for tool in bash flock install; do
	tool=$(command -v $tool)
	cp --remove-destination "$tool" "$root/bin/"
	ldd "$tool" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$root"
done
install -d "$root/usr/bin"
ln -s /bin/env "$root/usr/bin/env"
chmod 1777 "$root/tmp"
cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"
printf 'root:x:0:0::/root:/bin/sh\n' >"$root/etc/passwd"
export CGO_ENABLED=0
goroot=$(go env GOROOT) mod=$(go env GOMODCACHE) cache=$(go env GOCACHE)
link=-l # a copy where that is another disk
cp -al "$goroot/VERSION" "$root/usr/local/go/" 2>/dev/null || link=
cp -a $link "$goroot"/{bin,lib,go.env,LICENSE,VERSION} "$root/usr/local/go/"
cp -a $link "$goroot"/pkg/{include,tool} "$root/usr/local/go/pkg/"

# Some engines read every file of the image after each step of a build. So of the standard library and of the
# modules only those folders are copied that the images need, with what the compiler has made of them.
packages() {
	go list -deps -trimpath "$@" ./cmd/berth ./internal/host/setcap ./test/webapp ./compose/mysql-failover/failover \
		./packaging/completion ./packaging/licenses
	go -C packaging/pack list -deps -trimpath "$@" .
}
take() { # FROM TO: the files of the folders below FROM that the input names
	(cd "$1" && sed -n "s|^$1/||p" | xargs -I{} find {} -maxdepth 1 -type f ! -name '*_test.go' | xargs cp -a $link --parents -t "$2")
}
# A module's own directory has its license. Embedded files may be in further ones.
packages -f '{{.Dir}}{{with .Module}}{{"\n"}}{{.Dir}}{{end}}{{range .EmbedFiles}}{{"\n"}}{{$.Dir}}/{{.}}{{end}}' |
	while read -r path; do if [ -d "$path" ]; then echo "$path"; else dirname "$path"; fi; done | sort -u >"$dir/folders"
take "$goroot" "$root/usr/local/go" <"$dir/folders"
take "$mod" "$root/go/pkg/mod" <"$dir/folders"
cp -a $link "$goroot/src/go.mod" "$root/usr/local/go/src/"
cp -a $link "$goroot/src/vendor/modules.txt" "$root/usr/local/go/src/vendor/"

# `go mod download` looks for descriptions of all versions, and for an archive and a folder of each module.
{ go mod download -json && go -C packaging/pack mod download -json; } | sed -nE 's/^\t"(Zip|Dir)": "(.*)",$/\1 \2/p' | sort -u >"$dir/modules"
cd "$mod"
find cache/download \( -name '*.mod' -o -name '*.info' \) -print0 | xargs -0 cp -a $link --parents -t "$root/go/pkg/mod"
sed -n "s|^Zip $mod/||p" "$dir/modules" | sed 'p; s/$/hash/' | xargs cp -a $link --parents -t "$root/go/pkg/mod"
(cd "$root/go/pkg/mod" && sed -n "s|^Dir $mod/||p" "$dir/modules" | xargs mkdir -p)
cd "$OLDPWD"

# An entry of the compiler's cache is a file with the output and one that names it.
packages -export -f '{{.Export}}' | sed -n 's/.*\/\([0-9a-f]\{64\}\)-d$/\1/p' >"$dir/outputs"
find "$cache" -name '*-a' -exec cat {} + 2>/dev/null |
	awk 'NR == FNR {used[$1]; next} $3 in used {print substr($2, 1, 2) "/" $2 "-a"; print substr($3, 1, 2) "/" $3 "-d"}' "$dir/outputs" - | sort -u >"$dir/entries"
mkdir -p "$root/root/.cache/go-build"
(cd "$cache" && xargs -a "$dir/entries" cp -a $link --parents -t "$root/root/.cache/go-build")

tar --owner 0 --group 0 -cf - -C "$root" . | docker import -c 'LABEL berth.standin="golang from the local toolchain"' \
	-c 'ENV PATH=/go/bin:/usr/local/go/bin:/bin GOPATH=/go HOME=/root GOTOOLCHAIN=local GOPROXY=off GONOSUMDB=*' \
	-c "ENV GOFLAGS=\"-buildvcs=false $(go env GOFLAGS)\"" \
	-c 'WORKDIR /go' -c 'CMD ["/bin/sh"]' - $image >/dev/null
