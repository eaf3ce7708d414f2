#!/usr/bin/env bash
# Builds the repository's Dockerfile as a user would (with a stand-in for golang:1.27 where it
# cannot be pulled), and checks both images: size, what they hold, and that an agent works in them.
# Then BuildKit exports the target dist.
set -euo pipefail
cd "$(dirname "$0")/../.."
image=berth-stack-multistage
name=$image-agent
log=$(mktemp) dist=$(mktemp -d)
stages=()
cleanup() {
	docker rm -fv $name >/dev/null 2>&1 || true
	# The first stage holds the compiler's cache: a gigabyte that is not used again.
	docker rmi -f "${stages[@]}" >/dev/null 2>&1 || true
	rm -rf "$log" "$dist"
}
trap cleanup EXIT
start=$(date +%s)
golang=$(scripts/test/standin.sh golang)
echo "ok  a golang image in $(($(date +%s) - start)) s"

build() { # IMAGE OPTION...: the first stage, then the last
	local image=$1 start
	shift
	set -- --build-arg "GO_IMAGE=$golang" "$@"
	start=$(date +%s)
	docker build "$@" --target build >"$log" 2>&1 || { tail -n 40 "$log"; exit 1; }
	stages+=("$(docker build -q "$@" --target build 2>/dev/null || true)")
	docker build -t "$image" "$@" >"$log" 2>&1 || { tail -n 40 "$log"; exit 1; }
	stages+=("$image")
	echo "ok  docker build $* in $(($(date +%s) - start)) s"
}
base=(--build-arg "BASE_IMAGE=$(scripts/test/standin.sh alpine)")
build $image "${base[@]}" .
build $image-dropin "${base[@]}" --target dropin .
build $image-webapp test/webapp
build $image-failover --build-arg "MARIADB_IMAGE=$(scripts/test/standin.sh mariadb)" -f compose/mysql-failover/Dockerfile .
size=$(docker image inspect -f '{{.Size}}' $image)
[ "$size" -lt 40000000 ] || { echo "the image has $size bytes, want less than 40 MB"; exit 1; }
echo "ok  $size bytes, less than 40 MB"
says=$(docker run --rm $image version | xargs)
want="berth v$(cat internal/version/VERSION) "
if [ -d .git ]; then want+=".*Revision $(git rev-parse HEAD | cut -c 1-8)"; fi
[[ $says =~ $want ]] || { echo "the image says '$says', want '$want'"; exit 1; }
echo "ok  $says"

docker rm -f $name >/dev/null 2>&1 || true
# With this sysctl, as on the host network, port 53 needs the capability of the program file.
docker run -d --name $name --sysctl net.ipv4.ip_unprivileged_port_start=1024 \
	--hostname multistage -e BERTH_BOOTSTRAP_EXPECT=1 -e BERTH_SERVER=true $image >/dev/null
for _ in $(seq 100); do docker exec $name /berth health >/dev/null 2>&1 && break; sleep 0.1; done
docker exec $name /berth health >/dev/null || { docker logs $name | tail -n 20; exit 1; }
echo "ok  an agent with the image's own command has a leader"
[ "$(docker inspect -f '{{.Config.User}}' $image)" = 65532:65532 ]
echo "ok  it is not root"
docker exec $name /berth resolve -dns-addr 127.0.0.1:53 consul.service.consul | grep -q consul.service.consul ||
	{ echo "port 53 does not answer"; docker logs $name | grep -i dns; exit 1; }
echo "ok  port 53 answers"
docker exec $name /berth kv put k v >/dev/null
docker restart -t 10 $name >/dev/null
for _ in $(seq 100); do [ "$(docker exec $name /berth kv get k 2>/dev/null)" = v ] && break; sleep 0.1; done
[ "$(docker exec $name /berth kv get k)" = v ]
echo "ok  its data outlives a restart"

# Owners, modes and the capability are what a builder may lose.
serves() { # IMAGE COMMAND...
	docker rm -fv $name >/dev/null
	docker run -d --name $name --sysctl net.ipv4.ip_unprivileged_port_start=1024 \
		--mount type=volume,dst=/consul/data "$@" \
		-server -bootstrap -dns-port 53 -pid-file /tmp/pid >/dev/null
	for _ in $(seq 100); do docker exec $name berth health >/dev/null 2>&1 && break; sleep 0.1; done
	docker exec $name consul kv put k v >/dev/null || { docker logs $name | tail -n 20; exit 1; }
	echo "ok  $* has /consul/data, /tmp and port 53"
}
serves $image consul agent
serves $image-dropin agent

# The machine's CLI may lack buildx. That of the tests' engine has it, and talks to the same daemon.
buildkit=docker
docker buildx version >/dev/null 2>&1 || buildkit=$(scripts/test/engine.sh --fetch trixie)/docker
DOCKER_BUILDKIT=1 "$buildkit" build --build-arg "GO_IMAGE=$golang" --target dist --output "$dist" . >"$log" 2>&1 ||
	{ tail -n 40 "$log"; exit 1; }
[ "$(cd "$dist" && sha256sum -c SHA256SUMS | grep -cE '\.(deb|rpm|tar\.gz): OK')" = 3 ]
dpkg-deb --fsys-tarfile "$dist"/berth_*.deb | tar -xO ./usr/bin/berth | cmp - "$dist/berth"
says=$("$dist/berth" version | xargs)
[[ $says =~ $want ]] || { echo "the exported binary says '$says', want '$want'"; exit 1; }
echo "ok  the target dist exports the binary, the deb, the rpm and the tarball"
