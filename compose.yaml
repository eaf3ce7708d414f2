# Two datacenters on one host: three servers and two clients in dc1, one server and a client in dc2,
# gossip and server traffic encrypted. The clients register the services that run in each.
#
#   docker compose up
#   dig -p 9600 @127.0.0.1 web.service.consul           web in dc1
#   dig -p 9600 @127.0.0.1 web.service.dc2.consul       web in dc2, queried in dc1
#   docker compose stop dc1-web                         web.service.consul fails over to dc2
#   docker compose start dc1-web                        and returns
#
# The web interface of each agent is at its HTTP port: http://127.0.0.1:8501/ui/. Some services are broken, so that there
# is something to see. `make demo-dc` drives all of it and explains what happens.
#
# One service builds each image: parallel builds of one tag fail with the containerd image store.

x-settings: &settings ./compose/two-datacenters:/demo:ro
# The file, for Docker Desktop. With live-restore, restart the demo after dockerd (docs/image.md, "Docker's socket").
x-socket: &socket /var/run/docker.sock:/var/run/docker.sock

x-agent: &agent
  image: berth
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 20s

x-server: &server
  <<: *agent
  networks: [wan]

x-client: &client
  <<: *agent
  networks: [wan]
  user: "0:0" # the group of Docker's socket differs from host to host

x-app: &app
  image: berth-webapp
  pull_policy: never
  networks: [wan]
  command: ["8080"]

services:
  dc1-server-1:
    <<: *server
    build: .
    command: agent -config-file /demo/dc1.yaml -server -bootstrap-expect 3 -node dc1-server-1 -data-dir /data
    volumes: ["dc1-server-1:/data", *settings]
    ports: ["127.0.0.1:8500:8500"]
  dc1-server-2:
    <<: *server
    command: agent -config-file /demo/dc1.yaml -server -bootstrap-expect 3 -node dc1-server-2 -data-dir /data
    volumes: ["dc1-server-2:/data", *settings]
  dc1-server-3:
    <<: *server
    command: agent -config-file /demo/dc1.yaml -server -bootstrap-expect 3 -node dc1-server-3 -data-dir /data
    volumes: ["dc1-server-3:/data", *settings]
  dc1-client-1:
    <<: *client
    command: agent -config-file /demo/dc1.yaml -config-file /demo/client.yaml -node dc1-client-1 -data-dir /data
    environment: {BERTH_REGISTRATOR_CONSTRAINT: label(berth.host)=dc1-client-1}
    volumes: ["dc1-client-1:/data", *settings, *socket]
    ports: ["127.0.0.1:8501:8500", "127.0.0.1:9600:8600/udp", "127.0.0.1:9600:8600/tcp"]

  dc1-client-2:
    <<: *client
    command: agent -config-file /demo/dc1.yaml -config-file /demo/client.yaml -node dc1-client-2 -data-dir /data
    environment: {BERTH_REGISTRATOR_CONSTRAINT: label(berth.host)=dc1-client-2}
    volumes: ["dc1-client-2:/data", *settings, *socket]

  dc2-server-1:
    <<: *server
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
    labels: {SERVICE_8080_NAME: web, SERVICE_TAGS: "dc1,blue", berth.host: dc1-client-1}
  dc2-web:
    <<: *app
    command: ["-name", "web of dc2", "8080"]
    labels: {SERVICE_8080_NAME: web, SERVICE_TAGS: "dc2,green", berth.host: dc2-client-1}
  failover: # runs `berth failover web dc2`, and again until the datacenters have met
    image: berth
    pull_policy: never
    networks: [wan]
    command: failover -http-addr dc1-client-1:8500 web dc2
    restart: on-failure
    healthcheck: {disable: true}
    depends_on: [dc1-client-1, dc2-client-1, dc1-web, dc2-web]

  shop-1:
    <<: *app
    labels: {SERVICE_8080_NAME: shop, SERVICE_8080_CHECK_HTTP: /health, SERVICE_TAGS: blue, berth.host: dc1-client-1}
  shop-2: # fails its health check while this file exists
    <<: *app
    command: ["-health", "/webapp", "8080"]
    labels: {SERVICE_8080_NAME: shop, SERVICE_8080_CHECK_HTTP: /health, SERVICE_TAGS: green, berth.host: dc1-client-2}
  shop-3:
    <<: *app
    labels: {SERVICE_8080_NAME: shop, SERVICE_8080_CHECK_HTTP: /health, SERVICE_TAGS: green, berth.host: dc2-client-1}
  orders-1:
    <<: *app
    labels: {SERVICE_8080_NAME: orders, SERVICE_8080_CHECK_TCP: "true", berth.host: dc1-client-1}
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

networks:
  wan: {}

volumes:
  dc1-server-1: {}
  dc1-server-2: {}
  dc1-server-3: {}
  dc1-client-1: {}
  dc1-client-2: {}
  dc2-server-1: {}
  dc2-client-1: {}
