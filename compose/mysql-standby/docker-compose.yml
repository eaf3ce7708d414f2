# mysql.service.consul is the primary, or a read-only replica while the primary is down.
# compose/mysql-failover/README.md has the steps. The passwords are for this demonstration only.

x-logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-database: &database
  image: ${MARIADB_IMAGE:-mariadb:10.11}
  logging: *logging
  user: mysql
  entrypoint: [sh, /demo/start.sh]
  volumes: ["../mysql-failover/mariadb:/demo:ro,z"]

x-labels: &labels
  SERVICE_3306_NAME: mysql
  SERVICE_3306_CHECK_TCP: "true"
  SERVICE_3306_CHECK_INTERVAL: 1s
  berth.stack: mysql-standby

services:
  berth:
    image: berth
    pull_policy: never
    build: ../..
    logging: *logging
    command: agent -server -bootstrap-expect 1 -node mysql-standby -data-dir /data
    environment:
      BERTH_REGISTRATOR_CONSTRAINT: label(berth.stack)=mysql-standby # only this stack; you do not need this line
      BERTH_REGISTRATOR_ADDRESS_MODE: internal
    user: "0:0" # the group of Docker's socket differs from host to host
    userns_mode: host # with userns-remap, root in the container is not the host's
    security_opt: [label=disable] # SELinux would deny Docker's socket
    volumes: ["/var/run:/var/run:ro"]
    networks: {default: {ipv4_address: 10.21.6.53}}

  primary:
    <<: *database
    command: [--server-id=1, --read-only=0]
    labels: *labels
  replica:
    <<: *database
    command: [--server-id=2, --read-only=1]
    labels: {<<: *labels, SERVICE_DNS_BACKUP: "true"}

  # The application: docker compose run --rm sql 'SELECT 1'
  sql:
    image: ${MARIADB_IMAGE:-mariadb:10.11}
    logging: *logging
    entrypoint: [mariadb, --no-defaults, -N, -B, -h, mysql.service.consul, -u, app, -papp, -D, shop, -e]
    dns: 10.21.6.53
    profiles: [client]

networks:
  default:
    ipam: {config: [{subnet: 10.21.6.0/24}]}
