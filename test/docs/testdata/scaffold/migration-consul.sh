# shellcheck shell=bash
# One host stands for three: a Consul host with berth's package installed and masked, Consul's server
# (played by berth) and berth's server. The mounts end with the page's shell: `ip netns exec` has
# given it a mount namespace.
work=$(mktemp -d)
mkdir -p "$work/opt/consul" "$work/lib"
cp -a /etc "$work/etc"
rm -rf "$work/etc/berth" "$work/etc/consul.d"
mkdir "$work/etc/berth" "$work/etc/consul.d"
cp packaging/berth.yaml "$work/etc/berth/"
cp internal/config/newinstall/defaults.yaml "$work/etc/berth/00-defaults.yaml"
tar -xzf test/e2e/testdata/consul-1.21/data-dir-wal.tar.gz -C "$work/opt/consul"
getent group berth >/dev/null || echo 'berth:x:4243:' >>"$work/etc/group"
getent passwd berth >/dev/null || echo 'berth:x:4243:4243::/:/bin/false' >>"$work/etc/passwd"
cat >"$work/etc/consul.d/consul.hcl" <<END
data_dir   = "/opt/consul"
encrypt    = "$(berth keygen)"
retry_join = ["10.0.0.10"]
connect { enabled = true }
END

ip address add 10.0.0.10/32 dev lo
ip address add 10.0.0.20/32 dev lo
berth agent -dev -docker off -node old -bind 10.0.0.10 -client 10.0.0.10 >"$work/old.log" 2>&1 &
berth agent -dev -docker off -node new -bind 10.0.0.20 >"$work/new.log" 2>&1 &
until berth health && berth health -http-addr 10.0.0.10:8500; do sleep 0.1; done
berth migrate consul -to-consul 10.0.0.10:8500 >"$work/mirror.log" 2>&1 &

# The checkout may lie below one of the directories that the mounts hide.
cp bin/berth "$work/"
PATH=$work:$PATH
hash -r
mount --bind "$work/etc" /etc || exit
mount --bind "$work/opt" /opt || exit
mount --bind "$work/lib" /var/lib || exit

sudo() { "$@"; }
# There is no systemd here. TestMigrate in test/e2e stops and starts the agents.
systemctl() { :; }
