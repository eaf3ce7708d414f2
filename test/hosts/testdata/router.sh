#!/bin/sh
# An office's router. DHCP names $SERVER and $DOMAIN. Two advertisements in 3 s name $DOMAIN and the router's own resolver,
# which has a link-local address and the argument $SITE. The link outlasts a restart.
if [ ! -e /run/netns/router ]; then
	ip netns add router
	ip netns exec router sysctl -q net.ipv6.conf.default.disable_ipv6=0 net.ipv6.conf.default.accept_dad=0 net.ipv6.conf.all.forwarding=1
	ip link add lan0 type veth peer name router netns router
	sysctl -q net.ipv6.conf.lan0.disable_ipv6=0
	ip -n router address add 198.51.100.1/24 dev router
	ip -n router address add fe80::53/64 dev router
	ip -n router link set lo up
	ip -n router link set router up
	ip link set lan0 up
fi
cat >/run/radvd.conf <<END
interface router {
	AdvSendAdvert on;
	AdvIntervalOpt on; # permits such short intervals
	MinRtrAdvInterval 1; MaxRtrAdvInterval 2; MinDelayBetweenRAs 1; AdvDefaultLifetime 1800;
	prefix 2001:db8::/64 {};
	RDNSS fe80::53 { AdvRDNSSLifetime 15; };
	DNSSL $DOMAIN { AdvDNSSLLifetime 15; };
};
END
ip netns exec router /shared/site "$SITE" &
ip netns exec router radvd --config /run/radvd.conf --pidfile /run/radvd.pid
ip netns exec router dnsmasq --port=0 --no-ping --leasefile-ro --dhcp-authoritative --dhcp-range=198.51.100.2,198.51.100.9 \
	--dhcp-option=option:router --dhcp-option="option:dns-server${SERVER:+,$SERVER}" --dhcp-option="option:domain-search,$DOMAIN"
