//go:build hosts

package lab

// system is a release of Debian that hosts can run.
type system struct {
	image string
	// usrVolume is the image's /usr, which Docker copies at the first use. scripts/test/debian-image.sh removes an old one.
	usrVolume  string
	beforeBoot string // a script
}

var (
	debian12 = system{image: "berth-stack-host:12", usrVolume: "berth-stack-host-usr"}
	debian13 = system{image: "berth-stack-networks:13", usrVolume: "berth-stack-networks-usr", beforeBoot: cgroup2 + `
[ -e /etc/.booted ] || systemctl -q disable NetworkManager radvd`}
	podman = system{image: "berth-stack-podman:13", usrVolume: "berth-stack-podman-usr", beforeBoot: cgroup2}
)

// systemd 257 wants cgroup v2. On a machine with v1 that hierarchy has no controllers, and no test needs them.
const cgroup2 = `
[ -e /sys/fs/cgroup/cgroup.controllers ] || { umount -R /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup; }`

// UseDebian13 gives later hosts Debian 13, with its network managers. The first call on a machine builds the image.
func (l *Lab) UseDebian13() {
	l.use(debian13, "networks",
		"docker.io,docker-cli,iptables,curl,dnsmasq-base,radvd,dhcpcd-base,ifupdown,isc-dhcp-client,network-manager,systemd-resolved")
}

// UsePodman gives later hosts Debian 13 with Podman, and without Docker.
func (l *Lab) UsePodman() {
	l.use(podman, "podman", "podman,crun,netavark,aardvark-dns,nftables,catatonit,curl")
}

func (l *Lab) use(s system, name, packages string) {
	Must(l.T, "scripts/test/debian-image.sh", name, packages, "13")
	// Hosts that start together would each fill the volume, and fail.
	Must(l.T, "docker", "run", "--rm", "--network", "none", "-v", s.usrVolume+":/usr:ro", s.image, "true")
	l.system = s
}
