# Caddy with backends by DNS: web containers come and go, Caddy follows, no request is lost.
#
#   docker compose up -d
#   curl http://127.0.0.1:21380/          served by one of the web containers
#   docker compose up -d --scale web=10
#
# `make demo-caddy` drives it under load.

x-logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

services:
  berth:
    image: berth
    pull_policy: never
    build: ../..
    logging: *logging
    command: agent -config-file /etc/berth/berth.yaml
    restart: unless-stopped
    user: "0:0" # the group of Docker's socket differs from host to host
    userns_mode: host # with userns-remap, root in the container is not the host's
    security_opt: [label=disable] # SELinux would deny Docker's socket
    volumes: ["./berth.yaml:/etc/berth/berth.yaml:ro", "/var/run:/var/run:ro"]
    ports: ["127.0.0.1:21503:8500", "127.0.0.1:21900:8600/udp", "127.0.0.1:21900:8600/tcp"]
    networks: {stack: {ipv4_address: 10.21.4.53}}

  web:
    image: berth-webapp
    pull_policy: never
    build: ../../test/webapp
    logging: *logging
    # After the stop signal the server keeps serving for 6 s. At the signal it leaves DNS. Caddy queries
    # every second, so no request is lost.
    command: ["-drain", "6s", "8080"]
    stop_grace_period: 15s
    labels:
      SERVICE_8080_NAME: web
      SERVICE_8080_CHECK_HTTP: /health # run by berth; a HEALTHCHECK would start a process each time
      SERVICE_8080_CHECK_INTERVAL: 2s
      SERVICE_8080_CHECK_TIMEOUT: 10s  # tolerates a busy host
      berth.stack: caddy
    networks: [stack]
    deploy: {replicas: 3}

  caddy:
    image: ${CADDY_IMAGE:-caddy:2}
    logging: *logging
    restart: unless-stopped
    volumes: ["./Caddyfile:/etc/caddy/Caddyfile:ro,z"]
    ports: ["127.0.0.1:21380:80"]
    networks: [stack]
    depends_on: [berth]

networks:
  stack:
    ipam: {config: [{subnet: 10.21.4.0/24}]}
