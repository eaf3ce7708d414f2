# berth on a host that has nothing but Docker. The file is the same on every host:
#
#   docker compose up -d
#   docker compose exec berth berth init                 on the first host
#   docker compose exec berth berth init -join TOKEN     on the others
#
# docs/install.md#in-a-container goes on from here. Docker's snap cannot mount these directories: use the package there.
name: berth

services:
  berth:
    image: berth
    pull_policy: never # remove this line if the image comes from your registry
    logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}
    command: sidecar
    network_mode: host
    user: "0:0" # may read Docker's socket on every host
    userns_mode: host # with userns-remap, root in the container is not the host's
    security_opt: [label=disable] # SELinux would deny Docker's socket
    restart: unless-stopped
    environment: [BERTH_JOIN_TOKEN, BERTH_SERVER] # if they are set, they take the place of `berth init -join`
    labels: {berth.root: "${BERTH_ROOT:-}"} # tells `berth host install` that the directories have moved
    volumes:
      # The package's directories, which outlast the container and `docker compose down -v`. If the host has them in
      # memory, as Unraid does, set BERTH_ROOT in .env to a directory on a disk: docs/reference/platforms.md#unraid.
      - ${BERTH_ROOT:-}/etc/berth:/etc/berth
      - ${BERTH_ROOT:-}/var/lib/berth:/var/lib/berth
      - ${BERTH_ROOT:-}/var/backups/berth:/var/backups/berth
      # Docker's socket. It is the directory, because a restarted dockerd creates a new socket.
      - /var/run:/var/run:ro
      # The standby's socket, and the host's DNS servers. Docker's own resolv.conf would name only berth itself.
      - /run:/run:ro
      - /etc/resolv.conf:/etc/resolv.conf:ro
      - /var/lib/berth-host-dns:/var/lib/berth-host-dns:ro
