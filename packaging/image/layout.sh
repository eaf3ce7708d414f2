#!/bin/sh
# Creates the links, scripts and directories of an image below ROOT, an absolute path. The Dockerfile and
# scripts/packaging/image.sh run it; internal/dropin/image has the entrypoint's logic.
#
#   layout.sh default|dropin ROOT
set -eu
target=$1 root=$2
umask 022
mkdir -p "$root/bin" "$root/etc" "$root/tmp" "$root/usr/local/bin"
chmod 1777 "$root/tmp"
echo "$target" >"$root/.berth-image"
for name in berth consul registrator; do ln -sf /berth "$root/bin/$name"; done

# A script and no link: what a user mounts or copies over a link would replace /berth.
# The second line is for `sh docker-entrypoint.sh`.
script() {
	cat >"$root$1" <<-'END'
		#!/berth -script
		exec /berth -script "$0" "$@"
	END
	chmod 755 "$root$1"
}
script /usr/local/bin/docker-entrypoint.sh

if [ "$target" = default ]; then
	# These only say which image has the real program.
	for name in sh curl wget; do script /bin/$name; done
	# The examples that the manual's commands use, for `berth sidecar -export`.
	(
		cd "$(dirname "$0")/../.."
		for file in compose/redeploy.sh compose/gateway/Caddyfile compose/gateway/compose.yaml compose/gateway/https.sh \
			compose/gateway/https.yaml compose/*/cluster/compose.yaml compose/haproxy/cluster/haproxy.cfg compose/nginx/cluster/default.conf; do
			install -D -m 644 "$file" "$root/usr/share/doc/berth/$file"
		done
	)
	echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
	echo 'root:x:0:' >"$root/etc/group"
else
	mkdir -p "$root/consul/config" "$root/consul/data"
	chown -R 100:1000 "$root/consul"
fi
# The IDs of Consul's image, so that both can use one volume.
echo 'consul:x:100:1000::/:/bin/sh' >>"$root/etc/passwd"
echo 'consul:x:1000:' >>"$root/etc/group"
