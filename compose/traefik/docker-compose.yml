# One Traefik for the containers of two hosts: they have Traefik's usual labels, berth puts them into the catalog.
#
#   docker compose up -d
#   curl -H 'Host: shop.example.lan' http://127.0.0.1:21480/
#   docker compose up -d --scale web=9    21481 is Traefik's dashboard
#
# Two agents play two hosts on one engine: each registers the containers with its own label berth.host.
# `make demo-traefik` drives it under load.

x-logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-berth: &berth
  image: berth
  pull_policy: never
  logging: *logging
  command: agent -config-file /etc/berth/berth.yaml
  restart: unless-stopped
  user: "0:0" # the group of Docker's socket differs from host to host
  userns_mode: host # with userns-remap, root in the container is not the host's
  security_opt: [label=disable] # SELinux would deny Docker's socket
  volumes: ["./berth.yaml:/etc/berth/berth.yaml:ro", "/var/run:/var/run:ro"]

x-web: &web
  image: berth-webapp
  pull_policy: never
  logging: *logging
  # After the stop signal the server keeps serving for 6 s. At the signal it becomes critical in the
  # catalog. Traefik follows within 2 s, so no request is lost.
  command: ["-drain", "6s", "8080"]
  stop_grace_period: 15s
  networks: [stack]

x-labels: &labels
  SERVICE_8080_NAME: web
  SERVICE_8080_CHECK_HTTP: /health       # run by berth; a HEALTHCHECK would start a process each time
  SERVICE_8080_CHECK_INTERVAL: 2s
  SERVICE_8080_CHECK_TIMEOUT: 10s        # tolerates a busy host
  traefik.enable: "true"
  traefik.http.routers.shop.rule: Host(`shop.example.lan`) || Host(`127.0.0.1`)
  traefik.http.services.shop.loadbalancer.server.port: "8080"

services:
  berth:
    <<: *berth
    build: ../..
    environment: {BERTH_NODE_NAME: one, BERTH_SERVER: "true", BERTH_BOOTSTRAP_EXPECT: "1", BERTH_REGISTRATOR_CONSTRAINT: label(berth.host)=one}
    ports: ["127.0.0.1:21504:8500", "127.0.0.1:22000:8600/udp", "127.0.0.1:22000:8600/tcp"]
    networks: {stack: {ipv4_address: 10.21.5.53}}

  berth-two:
    <<: *berth
    environment: {BERTH_NODE_NAME: two, BERTH_RETRY_JOIN: 10.21.5.53, BERTH_REGISTRATOR_CONSTRAINT: label(berth.host)=two}
    networks: [stack]

  web:
    <<: *web
    build: ../../test/webapp
    labels: {<<: *labels, berth.host: one}
    deploy: {replicas: 2}

  web-two:                               # gets three times as many requests as a container of the other host
    <<: *web
    labels: {<<: *labels, berth.host: two, traefik.http.services.shop.loadbalancer.server.weight: "3"}

  traefik:
    image: ${TRAEFIK_IMAGE:-traefik:v3.6}
    logging: *logging
    restart: unless-stopped
    volumes: ["./traefik.yml:/etc/traefik/traefik.yml:ro,z"]
    ports: ["127.0.0.1:21480:80", "127.0.0.1:21481:8080"]
    labels: {SERVICE_80_NAME: traefik, SERVICE_8080_IGNORE: "true", berth.host: one}
    networks: [stack]
    depends_on: [berth]

networks:
  stack:
    ipam: {config: [{subnet: 10.21.5.0/24}]}
