# Two datacenters on one host: three servers and two clients in dc1, one server and a client in dc2,
# gossip and server traffic encrypted. The clients register the services that run in each.
#
#   docker compose up
#
# When all is ready, the container `shell` prints the URL of the web UI and commands to try. After `up -d`, read them
# with `docker compose logs shell`. `make demo-dc` also kills a leader and wipes a server, and explains what happens.
#
# On this host, dc1 answers DNS on port 9600 and dc2 on 9601: dig -p 9600 @127.0.0.1 web.service.consul
#
# Three clients share one engine here, so the label berth.host says which of them registers a container. Real hosts do
# not need it, nor do your own containers: dc1-client-1 takes those.
#
# One service builds each image: parallel builds of one tag fail with the containerd image store.

x-logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-settings: &settings ./compose/two-datacenters:/demo:ro,z
# The file, for Docker Desktop. With live-restore, restart the demo after dockerd (docs/reference/container.md#dockers-socket).
x-socket: &socket /var/run/docker.sock:/var/run/docker.sock

x-quiet: &quiet
  attach: false # `docker compose logs NAME` has the output
  depends_on: [shell] # Compose 2.26 panics at Ctrl-C unless an attached container is the last to stop

x-agent: &agent
  <<: *quiet
  image: berth
  pull_policy: never
  logging: *logging
  restart: unless-stopped
  stop_grace_period: 20s

x-client: &client
  <<: *agent
  user: "0:0" # the group of Docker's socket differs from host to host
  userns_mode: host # with userns-remap, root in the container is not the host's
  security_opt: [label=disable] # SELinux would deny Docker's socket

x-app: &app
  <<: *quiet
  image: berth-webapp
  pull_policy: never
  logging: *logging
  command: ["8080"]

services:
  dc1-server-1:
    <<: *agent
    build: .
    command: agent -config-file /demo/dc1.yaml -server -bootstrap-expect 3 -node dc1-server-1 -data-dir /data
    volumes: ["dc1-server-1:/data", *settings]
    ports: ["127.0.0.1:8500:8500"]
  dc1-server-2:
    <<: *agent
    command: agent -config-file /demo/dc1.yaml -server -bootstrap-expect 3 -node dc1-server-2 -data-dir /data
    volumes: ["dc1-server-2:/data", *settings]
  dc1-server-3:
    <<: *agent
    command: agent -config-file /demo/dc1.yaml -server -bootstrap-expect 3 -node dc1-server-3 -data-dir /data
    volumes: ["dc1-server-3:/data", *settings]
  dc1-client-1:
    <<: *client
    command: agent -config-file /demo/dc1.yaml -config-file /demo/client.yaml -node dc1-client-1 -data-dir /data
    environment: # berth.stack marks the containers of berth's other demos
      BERTH_REGISTRATOR_CONSTRAINT: "label(berth.host)=dc1-client-1 || !label(berth.host) && !label(berth.stack)"
    networks: {default: {ipv4_address: 10.21.7.53}}
    volumes: ["dc1-client-1:/data", *settings, *socket]
    ports: ["127.0.0.1:8501:8500", "127.0.0.1:9600:8600/udp", "127.0.0.1:9600:8600/tcp"]

  dc1-client-2:
    <<: *client
    command: agent -config-file /demo/dc1.yaml -config-file /demo/client.yaml -node dc1-client-2 -data-dir /data
    environment: {BERTH_REGISTRATOR_CONSTRAINT: label(berth.host)=dc1-client-2}
    volumes: ["dc1-client-2:/data", *settings, *socket]

  dc2-server-1:
    <<: *agent
    command: agent -config-file /demo/dc2.yaml -server -bootstrap-expect 1 -node dc2-server-1 -data-dir /data
    volumes: ["dc2-server-1:/data", *settings]
    ports: ["127.0.0.1:8502:8500"]
  dc2-client-1:
    <<: *client
    command: agent -config-file /demo/dc2.yaml -config-file /demo/client.yaml -node dc2-client-1 -data-dir /data
    environment: {BERTH_REGISTRATOR_CONSTRAINT: label(berth.host)=dc2-client-1}
    volumes: ["dc2-client-1:/data", *settings, *socket]
    ports: ["127.0.0.1:8503:8500", "127.0.0.1:9601:8600/udp", "127.0.0.1:9601:8600/tcp"]

  dc1-web:
    <<: *app
    build: test/webapp
    command: ["-name", "web of dc1", "8080"]
    labels: {SERVICE_8080_NAME: web, SERVICE_TAGS: "dc1,blue"}
  dc2-web:
    <<: *app
    command: ["-name", "web of dc2", "8080"]
    labels: {SERVICE_8080_NAME: web, SERVICE_TAGS: "dc2,green", berth.host: dc2-client-1}

  shop-1:
    <<: *app
    labels: {SERVICE_8080_NAME: shop, SERVICE_8080_CHECK_HTTP: /health, SERVICE_TAGS: blue}
  shop-2: # fails its health check while this file exists
    <<: *app
    command: ["-health", "/webapp", "8080"]
    labels: {SERVICE_8080_NAME: shop, SERVICE_8080_CHECK_HTTP: /health, SERVICE_TAGS: green, berth.host: dc1-client-2}
  shop-3:
    <<: *app
    labels: {SERVICE_8080_NAME: shop, SERVICE_8080_CHECK_HTTP: /health, SERVICE_TAGS: green, berth.host: dc2-client-1}
  orders-1:
    <<: *app
    labels: {SERVICE_8080_NAME: orders, SERVICE_8080_CHECK_TCP: "true"}
  orders-2:
    <<: *app
    labels: {SERVICE_8080_NAME: orders, SERVICE_8080_CHECK_TCP: "true", berth.host: dc1-client-2}
  mailer: # exits for a missing dependency
    <<: *app
    command: ["-check", "http://127.0.0.1:1/"]
    restart: always
    labels: {SERVICE_8080_NAME: mailer, berth.host: dc1-client-2}
  news: # a label has the letter O instead of a zero
    <<: *app
    labels: {SERVICE_8O80_NAME: news, berth.host: dc1-client-2}

  shell: # has curl and berth's commands, and resolves names as a container on the host dc1-client-1 would
    image: berth-dropin
    pull_policy: never
    build: {context: ., target: dropin}
    logging: *logging
    entrypoint: [sh, /demo/welcome.sh]
    dns: 10.21.7.53
    environment: {BERTH_HTTP_ADDR: "10.21.7.53:8500", no_proxy: "*"}
    volumes: [*settings]

networks:
  default:
    name: berth-demo
    ipam: {config: [{subnet: 10.21.7.0/24, ip_range: 10.21.7.128/25}]} # `dns` needs a fixed address

volumes:
  dc1-server-1: {}
  dc1-server-2: {}
  dc1-server-3: {}
  dc1-client-1: {}
  dc1-client-2: {}
  dc2-server-1: {}
  dc2-client-1: {}
