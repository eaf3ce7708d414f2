# openresolv with a lease on eth0.
mkdir -p /run/lock
printf 'search corp.example\nnameserver 10.99.0.53\n' | resolvconf -a eth0.dhclient
