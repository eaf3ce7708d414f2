#!/usr/bin/env bash
# Downloads and unpacks the Debian packages of test suites, because tests only look them up. A failure
# is an error only with BERTH_REQUIRE_DOCKER=1, as in CI. Otherwise the tests skip, with the reason.
#
#   scripts/test/fetch.sh engine|dnsmasq|host-dns|hosts|e2e|browser|docs...
set -euo pipefail
cd "$(dirname "$0")/../.."

fetch() { # SCRIPT ARGUMENT...
	local status=0 offline=4 # the status of apt-reachable.sh
	"scripts/test/$1" --fetch "${@:2}" >/dev/null || status=$?
	if [ $status = 0 ]; then return; fi
	if [ "${BERTH_REQUIRE_DOCKER:-}" = 1 ]; then exit $status; fi
	echo "==> continuing: tests that lack their Debian packages will be skipped" >&2
	if [ $status = $offline ]; then exit 0; fi
}

# The name and the packages must be those that the test passes to debroot.sh.
packages() { fetch debroot.sh "build/debroot/$1" "${@:2}"; }

# Only root can run an engine. Without apt, tests use the machine's own.
engine() { # SUITE
	if [ "$1" != system ] && [ $EUID = 0 ] && command -v apt-get >/dev/null; then
		fetch engine.sh "$1"
	fi
}

engine "${BERTH_TEST_ENGINE:-trixie}"
for suite in "$@"; do
	case $suite in
	engine) ;;
	dnsmasq) packages host-dnsmasq-base dnsmasq-base busybox-static ;;
	host-dns)
		[ $EUID = 0 ] || continue
		engine trixie
		packages host-dnsmasq-base dnsmasq-base busybox-static
		packages host-resolvconf resolvconf
		packages host-openresolv openresolv
		packages host-systemd-resolved systemd-resolved systemd libnss-resolve dbus-daemon dbus-system-bus-common
		packages host-network-manager network-manager dbus-daemon dbus-system-bus-common
		;;
	hosts)
		engine trixie
		fetch c-ares.sh
		;;
	e2e)
		engine trixie
		engine bookworm
		packages dns unbound bind9 bind9-libs bind9-dnsutils dnsmasq-base knot-dnsutils musl-dev
		packages mariadb mariadb-server-core mariadb-client-core
		packages podman podman conmon netavark
		packages rootless rootlesskit slirp4netns uidmap
		;;
	browser)
		packages dns unbound bind9 bind9-libs bind9-dnsutils dnsmasq-base knot-dnsutils musl-dev
		packages haproxy haproxy
		packages nginx nginx nginx-common
		;;
	docs) # what standin.sh and the demos would fetch
		packages busybox busybox-static
		packages caddy caddy
		packages curl curl jq
		packages haproxy haproxy
		packages mariadb mariadb-server-core mariadb-client-core
		packages nginx nginx nginx-common
		;;
	*)
		echo "fetch: $suite is unknown: say engine, dnsmasq, host-dns, hosts, e2e, browser or docs" >&2
		exit 2
		;;
	esac
done
