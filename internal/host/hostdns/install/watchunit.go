package install

import (
	"context"
	"errors"

	"berth/internal/host/hostdns"
)

const watchText = hostdns.Marker + `
[Unit]
Description=berth: repairs resolv.conf and berth's address
Documentation=man:berth(1)
# DHCP clients write resolv.conf early in the boot, and containers copy it when they start.
DefaultDependencies=no
RequiresMountsFor=/var/lib/berth
After=local-fs.target
Before=nss-lookup.target docker.service shutdown.target
Conflicts=shutdown.target
StartLimitIntervalSec=0

[Service]
ExecStart="%s" host watch
Restart=always
RestartSec=1
# That is the status of an earlier release, which does not know the command.
SuccessExitStatus=1
RestartPreventExitStatus=1
# A repair that has begun runs to its end.
KillMode=mixed
RuntimeDirectory=berth-watch
NoNewPrivileges=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
`

// RestoreOwnAddr adds berth's address and its route if one is missing, and reports whether one was.
func RestoreOwnAddr(ctx context.Context, h *hostdns.Host) (missing bool, err error) {
	run := h.Runner().Run
	address, err := run(ctx, "", "ip", "-oneline", "address", "show", "dev", "lo", "to", ownPrefix)
	route, err2 := run(ctx, "", "ip", "route", "show", "exact", ownPrefix)
	if err = errors.Join(err, err2); err != nil || address != "" && route != "" {
		return false, err
	}
	return true, h.RunAll(ctx, addOwnAddr)
}
