#!/bin/sh
# Installs berth from the files beside this script, or removes it.
#
#   [PREFIX=/usr/local] [DESTDIR=DIRECTORY] [SERVICE=no] ./install.sh [uninstall]
#
# Run by root without DESTDIR, it also sets up the service, unless SERVICE is no.
set -eu
umask 022
here=$(dirname "$0")
prefix=${PREFIX:-/usr/local} destdir=${DESTDIR:-}
unit=lib/systemd/system/berth.service
manual=share/berth/manual.list # names the files of the manual, which differ between versions
files="bin/berth $unit lib/systemd/system/berth-shutdown.service lib/systemd/system/berth-podman.service
	share/man/man1/berth.1
	share/bash-completion/completions/berth share/zsh/site-functions/_berth share/fish/vendor_completions.d/berth.fish
	share/berth/berth.yaml share/berth/defaults.yaml share/berth/service.sh
	share/doc/berth/LICENSE share/doc/berth/THIRD-PARTY-LICENSES $manual"

fail() {
	echo "berth: $*" >&2
	exit 1
}

case $prefix in
*[\"\'\\\$%\|\&\;]* | *[[:cntrl:]]*) fail "PREFIX=$prefix has a character that a systemd unit cannot take" ;;
/*) ;;
*) fail "PREFIX=$prefix is not an absolute path" ;;
esac
case ${SERVICE:-yes} in yes | no) ;; *) fail "SERVICE=$SERVICE: use yes or no" ;; esac
prefix=$(printf '%s\n' "$prefix" | sed 's|//*|/|g; s|/$||')
root=$destdir$prefix

# Reports whether this installation is the host's. The unit's sandbox hides the listed directories.
system_wide() {
	case $prefix/ in /home/* | /root/* | /run/user/* | /tmp/* | /var/tmp/*) return 1 ;; esac
	[ -z "$destdir" ] && [ "$(id -u)" = 0 ]
}

packaged() {
	dpkg-query -S /usr/bin/berth >/dev/null 2>&1 || rpm -qf /usr/bin/berth >/dev/null 2>&1
}

need_write_access() {
	dir=$root/bin
	while [ ! -e "$dir" ]; do dir=$(dirname "$dir"); done
	[ -w "$dir" ] || fail "cannot write to $dir: use sudo, or PREFIX=\$HOME/.local"
}

contents() { # FILE
	if [ "$1" != "$unit" ]; then
		cat "$here/$1"
		return
	fi
	case $prefix in *' '*) quote='"' ;; *) quote= ;; esac
	sed "s|^\(Exec[A-Za-z]*\)=/usr/bin/berth|\1=$quote$prefix/bin/berth$quote|; s|=/usr/bin/berth|=$prefix/bin/berth|
		s|file:/usr/|file:$(echo "$prefix" | sed 's/ /%%20/g')/|" "$here/$1"
}

# Files that the user has put beside the examples stay.
remove_manual() {
	[ -f "$root/$manual" ] || return 0
	while read -r file; do rm -f -- "$root/$file"; done <"$root/$manual"
	find "$root/share/doc/berth" -depth -type d -exec rmdir {} + 2>/dev/null || true
}

# A rename replaces a file, so that an agent that restarts meanwhile finds a whole program.
copy_files() {
	trap 'rm -f "$root/$file.new"' EXIT
	for file in $files; do
		mkdir -p -- "$root/${file%/*}"
		contents "$file" >"$root/$file.new"
		case $file in bin/* | *.sh) chmod 755 -- "$root/$file.new" ;; esac
		mv -f -- "$root/$file.new" "$root/$file"
	done
	trap - EXIT
}

install_berth() {
	if [ -f "$here/$manual" ]; then files="$files $(cat "$here/$manual")"; fi
	for file in $files; do
		[ -f "$here/$file" ] || fail "$here/$file is missing: unpack the whole tarball, or use 'make install'"
	done
	need_write_access
	if [ -z "$destdir" ] && ! "$here/bin/berth" version >/dev/null 2>&1; then
		fail "$here/bin/berth does not run here: this host needs the tarball for $(uname -m)"
	fi
	if system_wide && packaged; then
		fail "the package berth is installed: upgrade it, or remove it first"
	fi
	action=install
	if [ -e "$root/$unit" ] && getent passwd berth >/dev/null; then action=upgrade; fi
	# A tarball that was unpacked into the prefix is its own source.
	if [ "$(realpath -- "$here")" != "$(realpath -- "$root/" 2>/dev/null)" ]; then remove_manual; fi
	copy_files
	echo "Installed $root/bin/berth. The manual starts at $root/share/doc/berth/README.md."

	if [ -n "$destdir" ]; then
		if [ -z "$(ls -- "$destdir/etc/berth" 2>/dev/null)" ]; then
			install -d -m 750 -- "$destdir/etc/berth"
			install -m 640 -- "$here/share/berth/berth.yaml" "$destdir/etc/berth/"
		fi
	elif system_wide && [ "${SERVICE:-yes}" = yes ] && command -v systemctl >/dev/null; then
		"$root/share/berth/service.sh" $action "$prefix"
	else
		echo "No service was set up. To try berth, run: berth agent -dev"
		echo "An example configuration is $root/share/berth/berth.yaml."
	fi
}

uninstall_berth() {
	if [ ! -e "$root/share/berth" ] && [ ! -e "$root/bin/berth" ]; then
		echo "berth is not installed in $root."
		return
	fi
	need_write_access
	if [ -z "$destdir" ] && [ "${prefix%/usr}" = "" ] && packaged; then
		fail "/usr/bin/berth belongs to the package berth: remove it with the package manager"
	fi
	if system_wide; then
		service=$here/share/berth/service.sh
		[ -e "$service" ] || service=$here/service.sh # in a checkout
		"$service" remove "$prefix"
	elif [ -z "$destdir" ] && [ -e /var/lib/berth/host-dns.json ] &&
		readlink /proc/[0-9]*/exe 2>/dev/null | grep -qFx "$root/bin/berth"; then
		fail "this program is the host's resolver: run 'berth host uninstall' as root first"
	fi
	remove_manual
	# Versions without the list of the manual have the changelog too.
	for file in $files share/doc/berth/CHANGELOG.md; do rm -f -- "$root/$file"; done
	rmdir -- "$root/share/berth" "$root/share/doc/berth" 2>/dev/null || true
	if system_wide && [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
	echo "Removed berth from $root. Configuration and data were kept."
}

case $#:${1:-} in
0: | 1:install) install_berth ;;
1:uninstall) uninstall_berth ;;
*) fail "usage: [PREFIX=/usr/local] [DESTDIR=DIRECTORY] [SERVICE=no] $0 [uninstall]" ;;
esac
