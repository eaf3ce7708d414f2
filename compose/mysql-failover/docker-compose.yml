# mysql-vip.service.consul always points to the database that accepts writes. When this database
# fails, a replica is promoted and the name moves. It moves back only on request.
#
#   docker compose up -d
#   dig -p 21800 @127.0.0.1 mysql-vip.service.consul
#   docker compose kill mysql-1
#   docker compose start mysql-1      it returns as a replica
#   curl -X PUT -d mysql-1 127.0.0.1:21502/v1/kv/failover/mysql/want      back again
#
# `make demo-mysql` drives it. The passwords are for this demonstration only.

x-logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-database: &database
  image: ${MARIADB_IMAGE:-mariadb:10.11}
  logging: *logging
  user: mysql
  entrypoint: [sh, /demo/start.sh]
  volumes: ["./mariadb:/demo:ro,z"]
  networks: [stack]

x-check: &check
  SERVICE_3306_CHECK_TCP: "true"
  SERVICE_3306_CHECK_INTERVAL: 1s
  SERVICE_3306_CHECK_TIMEOUT: 10s
  SERVICE_3306_DNS_HOLD: "false" # a database that has stalled may have been replaced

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
    ports: ["127.0.0.1:21502:8500", "127.0.0.1:21800:8600/udp", "127.0.0.1:21800:8600/tcp"]
    networks: [stack]

  mysql-1:
    <<: *database
    command: [--server-id=1]
    labels: {<<: *check, SERVICE_3306_NAME: mysql, SERVICE_3306_ID: mysql-1, berth.stack: mysql-failover}
  mysql-2:
    <<: *database
    command: [--server-id=2]
    labels: {<<: *check, SERVICE_3306_NAME: mysql, SERVICE_3306_ID: mysql-2, berth.stack: mysql-failover}

  # Two controllers: the one with the lock works, the other one waits. A switch is given up if a
  # hook exceeds its timeout, and a busy machine needs more than the default of 10 s.
  failover:
    image: berth-failover-mariadb
    pull_policy: never
    logging: *logging
    build:
      context: ../..
      dockerfile: compose/mysql-failover/Dockerfile
      args: [MARIADB_IMAGE]
    command: >-
      -http-addr berth:8500 -service mysql -primary mysql-1
      -promote /hooks/mariadb-promote.sh -demote /hooks/mariadb-demote.sh -hook-timeout 1m
    environment:
      FAILOVER_DEFAULTS: /demo/failover.cnf
      REPLICATION_USER: repl
      REPLICATION_PASSWORD: repl
    volumes: ["./mariadb:/demo:ro,z", "./hooks:/hooks:ro,z"]
    restart: unless-stopped
    networks: [stack]
    deploy: {replicas: 2}
    depends_on: [berth]

networks:
  stack:
    ipam: {config: [{subnet: 10.21.3.0/24}]}
