#!/usr/bin/env bash
# Turns new mount and UTS namespaces into a host on which the package is installed.
#
#   boot.sh NAME HOSTS_FILE TEST_MOUNT_NAMESPACE [DOCKER_SOCKET]
set -euo pipefail
name=$1 hosts=$2 socket=${4:-}
if [ "$(readlink /proc/self/ns/mnt)" = "$3" ]; then
	echo "boot.sh would change this machine: it needs a mount namespace of its own" >&2
	exit 1
fi

for dir in /run /var/lib; do mount -t tmpfs -o mode=0755 tmpfs $dir; done
mkdir -p /run/etc/{upper,work} /run/bin /run/systemd/system
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work overlay /etc
rm -rf /etc/berth /etc/hosts /etc/resolv.conf
cp "$hosts" /etc/hosts
chmod 0644 /etc/hosts
: >/etc/resolv.conf
echo "$name" >/proc/sys/kernel/hostname

# The user berth may be unable to enter the directories of the checkout and of the engine.
cp test/docs/testdata/host/bin/* /run/bin
touch /run/bin/berth
mount --bind bin/berth /run/bin/berth
sed -i '/^berth:/d' /etc/passwd /etc/group
echo 'berth:x:4241:4241::/var/lib/berth:/usr/sbin/nologin' >>/etc/passwd
echo 'berth:x:4241:' >>/etc/group

install -d -g berth -m 0750 /etc/berth
install -g berth -m 0640 packaging/berth.yaml /etc/berth/berth.yaml
install -g berth -m 0640 internal/config/newinstall/defaults.yaml /etc/berth/00-defaults.yaml
if [ -d /var/backups ]; then
	mount -t tmpfs -o mode=0755 tmpfs /var/backups
	install -d -o berth -g berth -m 0700 /var/backups/berth
fi

# Shorter waits than the defaults.
cat >/etc/berth/01-test.yaml <<END
retry_interval: 1s
retry_interval_wan: 1s
autopilot: {server_stabilization_time: 1s}
performance: {leave_drain_time: 100ms, rpc_hold_timeout: 3s}
END
if [ -n "$socket" ]; then
	touch /run/docker.sock
	mount --bind "$socket" /run/docker.sock
	echo "berth-docker:x:$(stat -c %g "$socket"):berth" >>/etc/group
else
	echo 'registrator: {enabled: false}' >>/etc/berth/01-test.yaml
fi
