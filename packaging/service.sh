#!/bin/sh
# Sets up berth's user, configuration and systemd service, or takes the service down. install.sh and
# the rpm run it as root. The Debian package does the same in its maintainer scripts.
#
#   service.sh install|upgrade|remove PREFIX
set -eu
PATH=$PATH:/usr/sbin:/sbin
action=$1 prefix=$2
berth=$prefix/bin/berth

fail() {
	echo "berth: $*" >&2
	exit 1
}

booted() { [ -d /run/systemd/system ]; }
has_podman() { systemctl list-unit-files podman.socket 2>/dev/null | grep -q '^podman.socket'; }
property() { systemctl show --value -p "$1" berth.service; }

# Reports whether berth.service belongs to another installation.
foreign_unit() {
	booted && [ "$(property LoadState)" = loaded ] && ! property ExecStart | grep -qF "path=$berth ;"
}

# An older systemd does not know the unit's group of system calls, and would refuse nearly all of them.
check_systemd() {
	version=$(systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9]*\).*/\1/p')
	[ "${version:-239}" -ge 239 ] ||
		fail "the service needs systemd 239, and this is $version: run '$berth agent' from a unit of your own"
}

# Releases before 0.3.0 kept the host's DNS state only in the data directory, where the user berth can replace any file.
# A hard link in root's directory pins the file between the check and the copy. If the data has a file system of its own,
# there is no link, and the copy is left to `berth host install`.
copy_dns_state() {
	copy=/var/lib/berth-host-dns
	if [ -e $copy/host-dns.json ] || [ ! -e /var/lib/berth/host-dns.json ]; then return; fi
	install -d -m 755 $copy
	pinned=$(mktemp -d $copy/.pinned.XXXXXX)
	ln -P /var/lib/berth/host-dns.json /var/lib/berth/host-upstreams.conf "$pinned" 2>/dev/null || true # some modes have no upstreams
	if [ -n "$(find "$pinned" -name host-dns.json -type f -user root ! -perm /022)" ]; then
		find "$pinned" -user root \( -type l -o -type f ! -perm /022 \) -exec cp -a --remove-destination {} $copy \;
	fi
	rm -rf "$pinned"
}

configure() {
	getent group berth >/dev/null || groupadd --system berth
	getent passwd berth >/dev/null || useradd --system --gid berth --comment berth \
		--home-dir /var/lib/berth --no-create-home --shell "$(command -v nologin || echo /bin/false)" berth
	if getent group docker >/dev/null; then
		usermod -aG docker berth
	elif [ -e /var/snap/docker/current ]; then
		echo "Docker's snap has no group docker, so berth cannot see its containers. Run as root:"
		echo "  groupadd --system docker && usermod -aG docker berth && chgrp docker /run/docker.sock && systemctl restart berth"
	elif has_podman; then
		if [ "$action" = install ]; then systemctl --quiet --force enable "$prefix/lib/systemd/system/berth-podman.service"; fi
	else
		echo "There is no group docker. After installing Docker, run: usermod -aG docker berth && systemctl restart berth"
	fi
	install -d -o root -g berth -m 750 /etc/berth
	# The example would change the meaning of any configuration that is there.
	if [ -z "$(ls /etc/berth)" ]; then
		install -o root -g berth -m 640 "$prefix/share/berth/berth.yaml" /etc/berth/
		if [ ! -e /var/lib/berth/node-id ]; then
			install -o root -g berth -m 640 "$prefix/share/berth/defaults.yaml" /etc/berth/00-defaults.yaml
		fi
	elif [ -f /etc/berth/berth.yaml ]; then
		chown root:berth /etc/berth/berth.yaml
		chmod 640 /etc/berth/berth.yaml
	fi
	# An agent that ran as root, as in a container, has left these to root alone.
	for file in /etc/berth/00-defaults.yaml /etc/berth/zz-init.yaml; do
		if [ "$action" = install ] && [ -f $file ]; then chown root:berth $file && chmod 640 $file; fi
	done
	copy_dns_state
	# The place for backup.directory that the unit may write to.
	[ -d /var/backups ] || install -d -m 755 /var/backups
	if [ "$action" = install ] || [ ! -e /var/backups/berth ]; then
		install -d -o berth -g berth -m 700 /var/backups/berth
	fi
}

# `berth init` starts the unit but does not enable it, and the host's resolver must survive a reboot.
start() {
	if [ "$(systemctl is-enabled berth.service 2>/dev/null)" = masked ]; then
		echo "berth.service is masked. To start it, run:"
		echo "  systemctl unmask berth && '$prefix/share/berth/service.sh' install '$prefix'"
		return
	fi
	# With its path, systemd also finds a unit outside its own directories.
	systemctl --quiet --force enable "$prefix/lib/systemd/system/berth.service"
	booted || return 0
	if ! systemctl restart berth.service; then
		# The unit restarts for ever, which helps only a host that resolves through berth.
		[ -e /var/lib/berth/host-dns.json ] || systemctl stop berth.service
		journalctl --quiet --boot --identifier berth --lines 3 --output cat | uniq >&2
		fail "the service did not start. Correct that, then run '$berth init', with -advertise if the host has several addresses"
	fi
	echo "The service is running. To start a secured cluster or join one, run as root: $berth init"
}

case $action in
install | upgrade)
	if booted; then systemctl daemon-reload; fi
	if foreign_unit; then
		echo "$(property FragmentPath) runs another program than $berth, and was left alone."
		exit 0
	fi
	[ -z "$(find /var/lib/berth/sidecar.sock -prune -type s -user root 2>/dev/null)" ] ||
		fail "this host runs berth in a container. To replace that, see \"Move to the package\" in docs/reference/container.md"
	check_systemd
	configure
	# berth.service wants this unit, which may lie outside systemd's directories. The administrator may have masked it.
	systemctl --quiet link "$prefix/lib/systemd/system/berth-shutdown.service" 2>/dev/null || true
	if [ "$action" = install ]; then
		start
	elif booted; then
		systemctl try-restart berth.service || fail "the service did not restart: see journalctl -u berth"
		if systemctl --quiet is-active berth.service; then
			for companion in berth-standby.service berth-watch.service; do # try-restart skips a unit that is just ending
				case $(systemctl is-active $companion) in active | *activating) systemctl restart $companion || true ;; esac
			done
		else
			echo "The service is not running. To start it, run: systemctl enable --now '$prefix/lib/systemd/system/berth.service'"
		fi
	fi
	[ "$action" = install ] || "$berth" host reconcile || true # it says why, and the installation stays as it was
	;;
remove)
	if foreign_unit; then exit 0; fi
	"$berth" host uninstall -dry-run 2>/dev/null | grep '^Warning:' >&2 || true
	for record in /var/lib/berth*/host-dns.json; do # its copy too, and one in a moved data directory
		[ ! -e "$record" ] || "$berth" host uninstall ||
			fail "nothing was removed, because this host still resolves through berth"
	done
	if booted && [ "$(property LoadState)" = loaded ]; then systemctl stop berth.service; fi
	systemctl --quiet disable berth.service 2>/dev/null || true # there may be no systemd, or no unit
	for unit in berth-shutdown.service berth-podman.service; do
		systemctl stop $unit 2>/dev/null || true
		systemctl --quiet disable $unit 2>/dev/null || true
	done
	;;
*) fail "usage: $0 install|upgrade|remove PREFIX" ;;
esac
