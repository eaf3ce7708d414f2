#!/usr/bin/env bash
# Tries the package in a Debian with systemd: install, files, service, rights, reload, upgrade,
# remove, purge. Each line it prints was checked; the first that fails ends it. OLD_DEB may name
# packages of older releases in dist, to try the upgrade from those too.
set -euo pipefail
cd "$(dirname "$0")/../.."
deb=$(ls -t dist/berth_*_"$(dpkg --print-architecture)".deb | head -n 1)
name=${NAME:-berth-stack-deb}
trap 'docker rm -f "$name" >/dev/null 2>&1 || true' EXIT
scripts/test/debian-image.sh
scripts/test/systemd-container.sh "$name" -v "$PWD/dist:/dist:ro"

inside() { docker exec "$name" "$@"; }
sh() { docker exec "$name" sh -c "$1"; }
ok() { # WHAT COMMAND...
	local what=$1 out
	shift
	if ! out=$("$@" 2>&1); then
		printf 'FAILED: %s\n%s\n' "$what" "$out"
		inside journalctl -u berth --no-pager -n 30 || true
		exit 1
	fi
	printf 'ok  %s\n' "$what"
}
soon() { # WHAT COMMAND...: within ten seconds
	local what=$1
	shift
	for _ in $(seq 50); do
		if "$@" >/dev/null 2>&1; then printf 'ok  %s\n' "$what"; return; fi
		sleep 0.2
	done
	ok "$what" "$@"
}
report() { # WHAT COMMAND...: as ok, with the command's output
	local out
	out=$("${@:2}" 2>&1) || ok "$1: $out" false
	printf 'ok  %s\n    %s\n' "$1" "$out"
}
same_resolv() { [ "$(sh 'cat /etc/resolv.conf')" = "$resolv" ]; }
no_lookup_lost() { # COMMAND: lookups run before, during and after it
	docker exec -i "$name" python3 - "$1" <scripts/test/deb-lookups.py
}
resolv=$(sh 'cat /etc/resolv.conf')
sh 'getent group docker >/dev/null || groupadd -r docker'

ok "dpkg -i" inside dpkg -i "/dist/$(basename "$deb")"
ok "the units verify" inside systemd-analyze verify /lib/systemd/system/berth{,-shutdown}.service
ok "every file is as packed" sh 'cd / && md5sum -c --quiet /var/lib/dpkg/info/berth.md5sums'
ok "the service is enabled" inside systemctl is-enabled berth
soon "the service runs" inside systemctl is-active berth
soon "it has a leader and works" inside berth health
ok "it runs as the user berth" sh '[ "$(ps -o user= -p "$(systemctl show -p MainPID --value berth)")" = berth ]'
ok "berth is in the group docker" sh 'id -nG berth | grep -qw docker'
ok "it may only bind port 53 and ping" sh 'grep -q "^CapEff:.*02400$" "/proc/$(systemctl show -p MainPID --value berth)/status"'
ok "it listens on port 53 of 127.0.0.1" sh 'ss -Hlun "sport = :53" | grep -q 127.0.0.1:53'
ok "DNS answers there" inside berth resolve -dns-addr 127.0.0.1:53 consul.service.consul
ok "the configuration is not for everybody" sh '[ "$(stat -c %a:%U:%G /etc/berth/berth.yaml)" = 640:root:berth ]'
ok "a first installation gets the new defaults" sh 'cmp /usr/share/berth/defaults.yaml /etc/berth/00-defaults.yaml'
ok "the data is not for everybody" sh '[ "$(stat -c %a:%U /var/lib/berth)" = 700:berth ]'
ok "the configuration validates" inside berth validate /etc/berth
ok "man berth" sh 'MANPAGER=cat man -P cat berth | grep -q "berth agent"'
ok "systemctl reload" inside systemctl reload berth
inside systemd-analyze security berth --no-pager 2>/dev/null | tail -n 1 | sed 's/^/    /' || true

inside berth kv put kept yes >/dev/null
report "no lookup is lost in a restart" no_lookup_lost "systemctl restart berth"
soon "the data is still there" sh '[ "$(berth kv get kept)" = yes ]'
report "no lookup is lost after kill -9" no_lookup_lost "systemctl kill -s KILL berth"
sh 'cp -a /etc/berth/berth.yaml /run/good && echo "nonsense: [" >>/etc/berth/berth.yaml && systemctl restart berth || true'
soon "started again for ever while it cannot run" sh '[ "$(systemctl show -p NRestarts --value berth)" -gt 8 ]'
soon "meanwhile queries are refused, not left waiting" sh '! ss -Hlun "sport = :53" | grep .'
ok "and units that start after it are not held up" sh 'timeout 20 systemd-run --wait -p After=berth.service true'
sh 'cp -a /run/good /etc/berth/berth.yaml'
soon "it runs by itself when it can" inside berth health

ok "systemctl stop frees port 53" sh 'systemctl stop berth && sleep 1 && ! ss -Hlun "sport = :53" | grep .'
ok "systemctl start returns when DNS answers" sh 'systemctl start berth && berth resolve consul.service.consul'

sh 'echo "# mine" >>/etc/berth/berth.yaml && rm /etc/berth/00-defaults.yaml'
report "no lookup is lost in an upgrade" no_lookup_lost "dpkg -i /dist/$(basename "$deb")"
ok "the changed configuration is kept" sh 'grep -q "# mine" /etc/berth/berth.yaml'
ok "an upgrade adds no defaults" sh '[ ! -e /etc/berth/00-defaults.yaml ]'
soon "the service runs after the upgrade" inside berth health

if sh 'berth host install -help >/dev/null 2>&1'; then
	ok "berth host install" inside berth host install -yes
	ok "names resolve through it" inside getent hosts consul.service.consul
	inside mount -o remount,bind,ro /etc/resolv.conf
	ok "dpkg -r stops if the resolver cannot be restored" sh '! dpkg -r berth'
	ok "names still resolve" inside getent hosts consul.service.consul
	inside mount -o remount,bind,rw /etc/resolv.conf
fi
ok "dpkg -r" inside dpkg -r berth
ok "the service is gone" sh '! systemctl is-active --quiet berth'
ok "/etc/resolv.conf is what it was" same_resolv
ok "the configuration is kept" sh '[ -f /etc/berth/berth.yaml ]'
ok "the data is kept" sh '[ -d /var/lib/berth ]'
ok "port 53 is free" sh '! ss -Hlun "sport = :53" | grep .'
ok "dpkg -i over the kept configuration" inside dpkg -i "/dist/$(basename "$deb")"
ok "that adds no defaults either" sh '[ ! -e /etc/berth/00-defaults.yaml ]'
soon "the service runs again" inside berth health
ok "berth leave" inside berth leave
soon "then the service stays down" sh '[ "$(systemctl is-active berth)" = inactive ] && ! ss -Hlun "sport = :53" | grep .'
sh 'cd /etc/berth && touch 00-defaults.yaml zz-init.yaml && ln -s /var/lib/berth/cli.sock .cli.sock'
ok "dpkg -P" inside dpkg -P berth
ok "nothing is left" sh '! ls -d /etc/berth /var/lib/berth /usr/bin/berth /lib/systemd/system/berth.service 2>/dev/null | grep .'
ok "the user is gone" sh '! getent passwd berth && ! getent group berth'
ok "dpkg knows nothing of it" sh '! dpkg-query -W berth 2>/dev/null | grep .'

for old in ${OLD_DEB:-}; do
	ok "dpkg -i of $old" inside dpkg -i "/dist/$(basename "$old")"
	soon "it works" inside berth health
	sh 'echo "# mine" >>/etc/berth/berth.yaml && rm -f /etc/berth/00-defaults.yaml'
	ok "the upgrade asks nothing, and does not wait for its stop timeout" sh "timeout 19 dpkg -i /dist/$(basename "$deb")"
	ok "the changed configuration is kept" sh 'grep -q "# mine" /etc/berth/berth.yaml'
	ok "it adds no defaults" sh '[ ! -e /etc/berth/00-defaults.yaml ]'
	report "no lookup is lost in the next restart" no_lookup_lost "systemctl restart berth"
	ok "dpkg -P" inside dpkg -P berth
	ok "no configuration is left" sh '[ ! -e /etc/berth ]'
done
