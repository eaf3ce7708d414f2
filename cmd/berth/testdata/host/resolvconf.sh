# Debian's resolvconf with a lease on eth0.
mkdir -p /run/lock
mkdir -p /run/resolvconf/interface
resolvconf --enable-updates || true # hooks of other packages may fail here
ln -sf /run/resolvconf/resolv.conf /etc/resolv.conf
printf 'search corp.example\nnameserver 10.99.0.53\n' | resolvconf -a eth0.dhclient || true
