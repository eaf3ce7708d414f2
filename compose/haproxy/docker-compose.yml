# HAProxy with backends by DNS: web containers come and go, HAProxy follows, no request is lost.
#
#   docker compose up -d
#   curl http://127.0.0.1:21080/          served by one of the web containers; 21081 shows them all
#   docker compose up -d --scale web=10
#
# `make demo-haproxy` drives it under load.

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
    ports: ["127.0.0.1:21500:8500", "127.0.0.1:21600:8600/udp", "127.0.0.1:21600:8600/tcp"]
    networks: {stack: {ipv4_address: 10.21.1.53}}

  web:
    image: berth-webapp
    pull_policy: never
    build: ../../test/webapp
    logging: *logging
    # After the stop signal the server keeps serving for 6 s. At the signal it leaves DNS. HAProxy
    # notices within 0.1 s and uses it for 1 s more, so no request is lost.
    command: ["-drain", "6s", "8080"]
    stop_grace_period: 15s
    labels:
      SERVICE_8080_NAME: web
      SERVICE_8080_WEIGHT: "10"
      SERVICE_8080_CHECK_HTTP: /health # run by berth; a HEALTHCHECK would start a process each time
      SERVICE_8080_CHECK_INTERVAL: 2s
      SERVICE_8080_CHECK_TIMEOUT: 10s  # tolerates a busy host
      berth.stack: haproxy
    networks: [stack]
    deploy: {replicas: 3}

  haproxy:
    image: ${HAPROXY_IMAGE:-haproxy:2.8}
    logging: *logging
    restart: unless-stopped
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]
    ports: ["127.0.0.1:21080:8080", "127.0.0.1:21081:8404"]
    networks: [stack]
    depends_on: [berth]

networks:
  stack:
    ipam: {config: [{subnet: 10.21.1.0/24}]}
