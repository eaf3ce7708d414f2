# nginx with backends by DNS: web containers come and go, nginx follows, no request is lost.
#
#   docker compose up -d
#   curl http://127.0.0.1:21180/          by the full name; /short/ by the short one
#   docker compose up -d --scale web=10
#
# `make demo-nginx` drives it under load.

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
    ports: ["127.0.0.1:21501:8500", "127.0.0.1:21700:8600/udp", "127.0.0.1:21700:8600/tcp"]
    networks: {stack: {ipv4_address: 10.21.2.53}}

  web:
    image: berth-webapp
    pull_policy: never
    build: ../../test/webapp
    logging: *logging
    # After the stop signal the server keeps serving for 6 s. At the signal it leaves DNS. nginx queries
    # every second, so no request is lost.
    command: ["-drain", "6s", "8080"]
    stop_grace_period: 15s
    labels:
      SERVICE_8080_NAME: web
      SERVICE_8080_CHECK_HTTP: /health # run by berth; a HEALTHCHECK would start a process each time
      SERVICE_8080_CHECK_INTERVAL: 2s
      SERVICE_8080_CHECK_TIMEOUT: 10s  # tolerates a busy host
      berth.stack: nginx
    networks: [stack]
    deploy: {replicas: 3}

  nginx:
    image: ${NGINX_IMAGE:-nginx:1.27}
    logging: *logging
    restart: unless-stopped
    volumes: ["./default.conf:/etc/nginx/conf.d/default.conf:ro,z"]
    ports: ["127.0.0.1:21180:80"]
    networks: [stack]
    depends_on: [berth]

networks:
  stack:
    ipam: {config: [{subnet: 10.21.2.0/24}]}
