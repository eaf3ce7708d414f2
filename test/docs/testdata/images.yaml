# Services as they are written for Consul's and registrator's images. image_test.go creates the
# directories beside a copy of this file.
x-often: &often {interval: 1s, retries: 600}
x-deny: &deny ./deny:/consul/config:ro
x-socket: &socket /var/run/docker.sock:/tmp/docker.sock

networks:
  default: {internal: true}

volumes:
  named: {}

services:
  consul:
    image: berth-dropin
    command: agent -server -bootstrap-expect=1 -client=0.0.0.0
    volumes: ["./private:/consul/config", "./data:/consul/data"]
    environment:
      CONSUL_BIND_INTERFACE: eth0
      CONSUL_LOCAL_CONFIG: '{"ports": {"dns": 53}}'
      CONSUL_ALLOW_PRIVILEGED_PORTS: ""
    sysctls: [net.ipv4.ip_unprivileged_port_start=1024]
    healthcheck: {<<: *often, test: "curl -sf localhost:8500/v1/status/leader | grep 8300"}
  registrator:
    image: berth-dropin
    command: -internal -explicit consul://consul:8500
    volumes: [*socket]
  web:
    image: berth-webapp
    expose: ["8080"]
    labels: {SERVICE_NAME: image-test}
  dev:
    image: berth-dropin
    volumes: [*deny]
    read_only: true
    healthcheck: {<<: *often, test: [CMD, wget, -qO-, "http://127.0.0.1:8500/v1/status/leader"]}
  shell:
    image: berth-dropin
    command: sh -c "consul agent -datacenter mounted -retry-join consul -node shell; echo ended"

  default:
    image: berth
    command: consul agent -server -bootstrap-expect=1 -client=0.0.0.0
    volumes: [*deny, "named:/consul/data"]
    environment: [CONSUL_BIND_INTERFACE=eth0]
    healthcheck: {<<: *often, test: [CMD, consul, members, -token=secret]}
  other-port:
    image: berth
    command: agent -server -bootstrap -http-port 9500 -data-dir /tmp/consul
    environment: [CONSUL_CLIENT_INTERFACE=eth0]
  beside-agent: # has an agent at 127.0.0.1:8500, but not the one that it is to register at
    image: berth
    entrypoint: /bin/registrator
    command: consul://127.0.0.1:9
    network_mode: service:default
    volumes: [*socket]
    group_add: ["4242"]

  # What the default target cannot do.
  root-owned:
    image: berth
    command: agent -server -bootstrap-expect=1
    volumes: ["./root-owned:/consul/data"]
  unreadable:
    image: berth
    command: agent -dev
    volumes: ["./unreadable:/consul/config"]
  no-group:
    image: berth
    command: -internal consul://consul:8500
    volumes: [*socket]
