package testagent

// Systemctl is a script that stands in for systemd on a host with its own /etc and /run. It runs $BERTH, and cannot
// start an agent whose configuration has the text of /run/refuse.
const Systemctl = `#!/bin/sh
runs() { { read -r pid </run/berth.pid && read -r _ _ state _ <"/proc/$pid/stat"; } 2>/dev/null && [ "$state" != Z ]; }
case $1:$4 in
show:LoadState) echo loaded ;;
show:ActiveState) if runs; then echo active; else echo inactive; fi ;;
start: | stop: | restart:)
	if [ "$1" = start ] && runs; then exit 0; fi
	if runs; then kill "$pid"; fi
	while runs; do sleep 0.02; done
	: >/run/berth.pid
	[ "$1" != stop ] || exit 0
	if grep -qsrf /run/refuse /etc/berth; then echo "the job failed"; exit 1; fi
	"$BERTH" agent -config-dir /etc/berth >>/run/berth.log 2>&1 </dev/null &
	echo $! >/run/berth.pid
	;;
esac
`
