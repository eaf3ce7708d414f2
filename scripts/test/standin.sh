#!/usr/bin/env bash
# Prints the name of an image of a program: the official image, if the engine has it or can pull it.
# Otherwise it builds berth-standin-PROGRAM: a scratch image with Debian's program, the libraries
# that ldd names and the files that the program reads. A stand-in never has an official image's
# name, because it stays in the engine.
#
# Debian has no Traefik: its stand-in holds the static binary that BERTH_TEST_TRAEFIK names.
# The exit status is 3 if there is neither an image nor a stand-in. BERTH_NO_PULL=1 does not pull.
#
#   scripts/test/standin.sh haproxy|nginx|nginx-srv|caddy|mariadb|traefik|prometheus[-dns|-api]|golang|alpine...
set -euo pipefail
cd "$(dirname "$0")/../.."

# add_program ROOT PROGRAM TARGET: copies a program and its libraries into the image's root.
add_program() {
	local root=$1 program=$2 target=$3 lib
	install -D -m 755 "$program" "$root$target"
	while read -r lib; do
		case $lib in
		*/ld-linux*) install -D -m 755 "$lib" "$root$lib" ;;
		*) install -D -m 755 "$lib" "$root/lib/$(gcc_triplet)/$(basename "$lib")" ;;
		esac
	done < <(ldd "$program" | sed -nE 's/^[^/]*(\/[^ ]+) \(.*/\1/p')
}
gcc_triplet() { echo "$(uname -m)-linux-gnu"; }

add_busybox() { # ROOT
	local busybox=build/debroot/busybox program
	scripts/test/debroot.sh --fetch $busybox busybox-static
	install -D -m 755 "$(find $busybox -type f -path '*/bin/busybox')" "$1/bin/busybox"
	for program in $("$1/bin/busybox" --list); do
		[ "$program" = busybox ] || ln -s busybox "$1/bin/$program"
	done
}

build_haproxy() { # ROOT
	scripts/test/debroot.sh --fetch build/debroot/haproxy haproxy
	LD_LIBRARY_PATH=$(cat build/debroot/haproxy/.libs) add_program "$1" build/debroot/haproxy/usr/sbin/haproxy /usr/local/sbin/haproxy
	install -d "$1/usr/local/etc/haproxy" "$1/etc" "$1/var/lib/haproxy"
	printf 'root:x:0:0::/:\nhaproxy:x:99:99::/var/lib/haproxy:\n' >"$1/etc/passwd"
	printf 'root:x:0:\nhaproxy:x:99:\n' >"$1/etc/group"
	cat <<-'END'
		USER 99:99
		STOPSIGNAL SIGUSR1
		ENTRYPOINT ["/usr/local/sbin/haproxy", "-W", "-db"]
		CMD ["-f", "/usr/local/etc/haproxy/haproxy.cfg"]
	END
}

build_nginx() { # ROOT
	scripts/test/debroot.sh --fetch build/debroot/nginx nginx nginx-common
	LD_LIBRARY_PATH=$(cat build/debroot/nginx/.libs) add_program "$1" build/debroot/nginx/usr/sbin/nginx /usr/sbin/nginx
	configure_nginx "$1" build/debroot/nginx
}

# No stable Debian has an nginx that follows SRV records. That of unstable needs its own libraries, libc among them.
build_nginx-srv() { # ROOT
	local apt=$1.apt deb
	scripts/test/debian-apt.sh unstable "$apt" install nginx
	for deb in "$apt"/{nginx_,lib,zlib}*.deb; do dpkg-deb -x "$deb" "$1"; done
	dpkg-deb -x "$apt"/nginx-common_*.deb "$apt/common"
	rm -rf "${1:?}/usr/share"
	ln -s usr/lib usr/lib64 "$1/"
	configure_nginx "$1" "$apt/common"
	rm -rf "$apt"
}

configure_nginx() { # ROOT PACKAGES: the layout of the official image
	install -d "$1/etc/nginx/conf.d" "$1/var/log/nginx" "$1/var/lib/nginx" "$1/run" "$1/tmp"
	install -m 644 "$2/etc/nginx/mime.types" "$1/etc/nginx/"
	printf 'root:x:0:0::/:\nnginx:x:101:101::/:\nnobody:x:65534:65534::/:\n' >"$1/etc/passwd"
	printf 'root:x:0:\nnginx:x:101:\nnogroup:x:65534:\n' >"$1/etc/group"
	cat >"$1/etc/nginx/nginx.conf" <<-'END'
		user nginx;
		worker_processes auto;
		error_log /dev/stderr notice;
		pid /run/nginx.pid;
		events { worker_connections 1024; }
		http {
		    include /etc/nginx/mime.types;
		    default_type application/octet-stream;
		    access_log /dev/stdout;
		    keepalive_timeout 65;
		    include /etc/nginx/conf.d/*.conf;
		}
	END
	cat <<-'END'
		EXPOSE 80
		STOPSIGNAL SIGQUIT
		CMD ["/usr/sbin/nginx", "-g", "daemon off;"]
	END
}

build_caddy() { # ROOT
	scripts/test/debroot.sh --fetch build/debroot/caddy caddy
	add_program "$1" build/debroot/caddy/usr/bin/caddy /usr/bin/caddy
	add_busybox "$1"
	install -d "$1/etc/caddy" "$1/data" "$1/config"
	cat <<-'END'
		LABEL berth.shell=busybox
		ENV XDG_CONFIG_HOME=/config XDG_DATA_HOME=/data
		CMD ["/usr/bin/caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"]
	END
}

build_mariadb() { # ROOT
	local from=build/debroot/mariadb program
	scripts/test/debroot.sh --fetch $from mariadb-server-core mariadb-client-core
	for program in sbin/mariadbd bin/mariadb bin/my_print_defaults bin/resolveip; do
		LD_LIBRARY_PATH=$(cat $from/.libs) add_program "$1" $from/usr/$program /usr/$program
	done
	install -m 755 $from/usr/bin/mariadb-install-db "$1/usr/bin/"
	cp -a $from/usr/share "$1/usr/"
	add_busybox "$1"
	install -d "$1/etc"
	install -d -m 1777 "$1/tmp" "$1/run/mysqld" "$1/var/lib/mysql"
	printf 'root:x:0:0::/:\nmysql:x:999:999::/var/lib/mysql:\n' >"$1/etc/passwd"
	printf 'root:x:0:\nmysql:x:999:\n' >"$1/etc/group"
	printf 'VOLUME /var/lib/mysql\nEXPOSE 3306\n'
}

# Alpine's busybox, and the packages that the Dockerfile adds to it.
build_alpine() { # ROOT
	local from=build/debroot/curl program
	scripts/test/debroot.sh --fetch $from curl jq
	for program in curl jq; do
		LD_LIBRARY_PATH=$(cat $from/.libs) add_program "$1" $from/usr/bin/$program /usr/bin/$program
	done
	add_busybox "$1"
	install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$1/etc/ssl/certs/ca-certificates.crt"
	install -d -m 1777 "$1/tmp"
	echo 'root:x:0:0::/root:/bin/sh' >"$1/etc/passwd"
	echo 'root:x:0:' >"$1/etc/group"
}

build_traefik() { # ROOT
	install -D -m 755 "$BERTH_TEST_TRAEFIK" "$1/usr/local/bin/traefik"
	install -d "$1/etc/traefik" "$1/tmp"
	echo 'ENTRYPOINT ["/usr/local/bin/traefik"]'
}

build_prometheus-dns() { # ROOT
	[ -n "${BERTH_TEST_PROMETHEUS:-}" ] || scripts/test/debroot.sh --fetch build/debroot/prometheus prometheus
	add_program "$1" "${BERTH_TEST_PROMETHEUS:-build/debroot/prometheus/usr/bin/prometheus}" /prometheus
	run_prometheus "$1" '"--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/tmp"'
}

# Debian's Prometheus lacks Consul discovery. VictoriaMetrics has it, and reads the same file.
build_prometheus-api() { # ROOT
	if [ -n "${BERTH_TEST_PROMETHEUS:-}" ]; then build_prometheus-dns "$1" && return; fi
	scripts/test/debroot.sh --fetch build/debroot/victoria-metrics victoria-metrics
	add_program "$1" build/debroot/victoria-metrics/usr/bin/victoria-metrics /prometheus
	run_prometheus "$1" '"-promscrape.config=/etc/prometheus/prometheus.yml", "-storageDataPath=/tmp", "-httpListenAddr=:9090"'
}

run_prometheus() { # ROOT ARGUMENTS: as the user of the official image
	install -d -m 1777 "$1/tmp"
	printf 'USER 65534\nEXPOSE 9090\nENTRYPOINT ["/prometheus", %s]\n' "$2"
}

# have_official IMAGE. Version 0.1.0 left stand-ins under official names: such a tag is removed.
have_official() {
	local labels
	if labels=$(docker image inspect -f '{{json .Config.Labels}}' "$1" 2>/dev/null); then
		[[ $labels == *'"berth.standin"'* ]] || return 0
		echo "  $1 is an old stand-in of berth's, not the official image: removing it" >&2
		docker rmi "$1" >/dev/null || true
	fi
	[ "${BERTH_NO_PULL:-}" != 1 ] && timeout 300 docker pull -q "$1" >/dev/null 2>&1
}

build_standin() { # PROGRAM
	dir=$(mktemp -d)
	trap 'rm -rf "$dir"' EXIT
	mkdir "$dir/root"
	{
		printf 'FROM scratch\nLABEL berth.standin="%s"\nADD root.tar /\n' "$1"
		"build_$1" "$dir/root"
	} >"$dir/Dockerfile"
	tar --owner 0 --group 0 --sort=name --mtime=@0 -cf "$dir/root.tar" -C "$dir/root" .
	rm -rf "$dir/root"
	scripts/packaging/dockerbuild.sh "berth-standin-$1" "$dir"
	rm -rf "$dir"
}

unavailable() { # IMAGE VARIABLE
	echo "$1 cannot be pulled here: load that image, or name the program's binary in $2" >&2
	exit 3
}

for name in "$@"; do
	case $name in
	haproxy) official=haproxy:2.8 ;;
	nginx) official=nginx:1.27 ;;
	nginx-srv) official=nginx:1.30 ;;
	caddy) official=caddy:2 ;;
	mariadb) official=mariadb:10.11 ;;
	traefik) official=traefik:v3.6 ;;
	prometheus | prometheus-dns | prometheus-api) official=prom/prometheus:v3.5.0 ;;
	golang) official=golang:1.27 ;;
	alpine) official=alpine:3.22 ;;
	*) echo "standin: $name is unknown: say haproxy, nginx, nginx-srv, caddy, mariadb, traefik, prometheus[-dns|-api], golang or alpine" >&2; exit 1 ;;
	esac
	standin=berth-standin-$name built=
	if docker image inspect "$standin" >/dev/null 2>&1; then built=1; fi
	# A stand-in shows that a pull has failed before, which can take long. Remove it to try again.
	if BERTH_NO_PULL=${built:-${BERTH_NO_PULL:-}} have_official "$official"; then
		echo "$official"
		continue
	fi
	case $name in
	prometheus) unavailable "$official" BERTH_TEST_PROMETHEUS ;;
	traefik)
		[ -n "${BERTH_TEST_TRAEFIK:-}" ] || unavailable "$official" BERTH_TEST_TRAEFIK
		build_standin traefik
		;;
	prometheus-*) build_standin "$name" ;; # anew, since BERTH_TEST_PROMETHEUS may have changed
	caddy) # an engine may still have one without a shell
		[[ $(docker image inspect -f '{{.Config.Labels}}' "$standin" 2>/dev/null) == *berth.shell* ]] || build_standin caddy
		;;
	golang) [ -n "$built" ] || scripts/test/golang-image.sh >&2 ;;
	*) [ -n "$built" ] || build_standin "$name" ;;
	esac
	echo "  $official cannot be pulled here: $standin stands in" >&2
	echo "$standin"
done
