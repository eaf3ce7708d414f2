#!/usr/bin/env bash
# Drives compose/haproxy, nginx, caddy or traefik: web goes from 3 to 10 to 2 instances while requests run without a pause, and
# those that fail are counted for each proxy. Debian's HAProxy, nginx and Caddy can run beside the container, on the host, with the
# configuration of their stacks. Removes everything it made.
#
#   scripts/demo/demo-proxy.sh haproxy|nginx|caddy|traefik [haproxy|nginx|caddy...]      first the stack, then programs on the host
stack=${1:?haproxy, nginx, caddy or traefik}
. "$(dirname "$0")/stack.sh"

other=0 # instances that are not of the service `web` of Compose
case $stack in
haproxy) dns=21600 api=21500 urls=(http://127.0.0.1:21080/) ;;
nginx) dns=21700 api=21501 urls=(http://127.0.0.1:21180/ http://127.0.0.1:21180/short/) ;;
caddy) dns=21900 urls=(http://127.0.0.1:21380/) ;;
traefik) dns=22000 urls=(http://127.0.0.1:21480/) other=1 ;;
esac
log=$work/load

# backends N: as many instances answered within the last second.
backends() { [ "$(tail -n 1 "$log" | sed -nE 's/.* backends ([0-9]+) .*/\1/p')" = "$1" ]; }
names() { [ "$($berth resolve -dns-addr 127.0.0.1:$dns web.service.consul SRV | grep -c " 8080 ")" = "$1" ]; }

# on_host PROGRAM: starts Debian's package of it on this host, with the configuration of its stack and other addresses.
on_host() {
	local name=$1 root=build/debroot/$1 conf=$work/$1.conf temp=$work/temp-$1 port
	mkdir "$temp"
	case $name in
	haproxy)
		port=21082
		scripts/test/debroot.sh --fetch "$root" haproxy
		sed -e "s/10.21.1.53:53/127.0.0.1:$dns/" -e "s/bind :8080/bind 127.0.0.1:$port/" -e 's/bind :8404/bind 127.0.0.1:21083/' compose/haproxy/haproxy.cfg >"$conf"
		set -- "$root/usr/sbin/haproxy" -db -f "$conf"
		;;
	nginx)
		port=21182
		scripts/test/debroot.sh --fetch "$root" nginx nginx-common
		{
			printf 'daemon off;\npid %s/pid;\nevents {}\nhttp {\naccess_log off;\n' "$temp"
			for kind in client_body proxy fastcgi uwsgi scgi; do echo "${kind}_temp_path $temp/$kind;"; done
			sed -e "s/10.21.2.53/127.0.0.1:$dns/" -e "s/listen 80/listen 127.0.0.1:$port/" compose/nginx/default.conf
			echo '}'
		} >"$conf"
		set -- "$root/usr/sbin/nginx" -e stderr -c "$conf"
		;;
	caddy)
		port=21382
		scripts/test/debroot.sh --fetch "$root" caddy
		{
			printf '{\n\tadmin off\n}\n'
			sed -e "s/10.21.4.53:53/127.0.0.1:$dns/" -e "s/^:80 /http:\/\/127.0.0.1:$port /" compose/caddy/Caddyfile
		} >"$conf"
		set -- env HOME="$temp" "$root/usr/bin/caddy" run --adapter caddyfile --config "$conf"
		;;
	esac
	LD_LIBRARY_PATH=$(cat "$root/.libs") "$@" >"$temp/log" 2>&1 &
	started+=($!)
	until_ok "Debian's $name on this host answers" curl -sf -m 2 "http://127.0.0.1:$port/" || { tail -n 20 "$temp/log"; return 1; }
	urls+=("http://127.0.0.1:$port/")
}

step "1. Images: berth, a small web server, and $stack"
scripts/packaging/image.sh berth | tail -n 1
scripts/demo/webapp.sh berth-webapp
proxy=$(scripts/test/standin.sh "$stack")
export "${stack^^}_IMAGE=$proxy"
CGO_ENABLED=0 go build -o "$work/loadgen" ./test/load

step "2. berth, $stack and three web containers"
quietly "${compose[@]}" up -d
until_ok "the name has 3 instances" names 3
until_ok "$stack answers" curl -sf -m 2 "${urls[0]}"
run $berth resolve -dns-addr 127.0.0.1:$dns web.service.consul SRV

for name in "${@:2}"; do on_host "$name"; done
on_host=("${started[@]}")

step "3. 200 requests a second start, half of them POSTs, and do not stop until the end"
"$work/loadgen" -rate 200 -post "${urls[@]}" >"$log" 2>&1 &
load=$!
started+=("$load")
until_ok "3 instances answer" backends 3
run tail -n 1 "$log"

step "4. From 3 instances to 10"
quietly "${compose[@]}" up -d --no-recreate --scale web=$((10 - other))
until_ok "the name has 10 instances" names 10
until_ok "10 instances answer" backends 10
run tail -n 1 "$log"

step "5. From 10 to 2: docker stop of eight, all at once"
stop=$(containers web | head -n 8)
say "$ docker stop \$(8 containers)"
start=$(date +%s%N)
docker stop $stop >"$work/stopped" &
started+=($!)
until_ok "the name has 2 instances" names 2
until_ok "only 2 instances answer" backends 2
wait "${started[-1]}"
say "  the last container ended: $(ms "$start") ms after docker stop"
run tail -n 1 "$log"

if [ "$stack" = haproxy ]; then
	weights=$(curl -sf 'http://127.0.0.1:21081/;csv' | awk -F, '$1 == "web" && $2 != "BACKEND" && $18 ~ /^UP/ {print $19}' | sort | uniq -c | xargs)
	say "  HAProxy has 2 servers, with the weight of the label: $weights"
	[ "$weights" = "2 10" ] || { say "expected 2 servers of weight 10"; exit 1; }
fi

if [ "$stack" = haproxy ] || [ "$stack" = nginx ]; then
	step "6. Two redeploys: to a program that exits at once at SIGTERM, and from that to its next version"
	quietly "${compose[@]}" rm -f web # the eight that were stopped
	for version in 1 2; do
		printf 'services: {web: {command: [-abrupt, "8080"], environment: {VERSION: "%s"}}}\n' $version >"$work/next.yml"
		COMPOSE="${compose[*]} -f $work/next.yml" CONSUL_HTTP_ADDR=127.0.0.1:$api PATH=$PWD/bin:$PATH \
			run compose/redeploy.sh web
		until_ok "only the 2 new instances answer" backends 2
	done
fi

step "What became of the requests"
kill -INT "$load"
status=0
wait "$load" || status=$?
started=("${on_host[@]}")
grep -E '^(failed|requests)' "$log"
[ "$status" = 0 ] || { say "requests were lost"; exit 1; }

step "Done. Cleaning up."
