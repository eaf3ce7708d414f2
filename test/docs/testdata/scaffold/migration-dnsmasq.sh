# shellcheck shell=bash
# A host with dnsmasq's file, and Consul (played by berth) on its ports. The mount ends with the
# page's shell: `ip netns exec` has given it a mount namespace.
work=$(mktemp -d)
cp -a /etc "$work/etc"
rm -f "$work/etc/dnsmasq.conf"
cat >"$work/etc/dnsmasq.conf" <<END
server=/consul/127.0.0.1#8600
no-resolv
local=/lan/
address=/ads.example/
host-record=printer.lan,192.168.1.9
cname=www.lan,printer.lan
END
mount --bind "$work/etc" /etc || exit

# The reader leaves an agent running in another terminal.
berth() {
	if [ "$1" = agent ]; then
		command berth "$@" >>"$work/agent.log" 2>&1 &
	else
		command berth "$@"
	fi
}
berth agent -dev -docker off
until berth health; do sleep 0.1; done
