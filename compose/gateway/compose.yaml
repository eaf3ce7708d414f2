# The gateway: http://NAME.apps.internal leads to the service NAME, if that has the tag `gateway`.
# Start it on one or more hosts whose resolver is berth. docs/proxies.md#the-gateway explains it.
#
#   berth address -env >>.env
#   docker compose up -d
#
# GATEWAY_DOMAIN in .env chooses another domain, and https.yaml adds HTTPS.

name: berth-gateway

services:
  caddy:
    image: caddy:2
    logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}
    restart: always
    volumes: ["./Caddyfile:/etc/caddy/Caddyfile:ro,z"]
    ports: ["${PRIVATE_IP:?}:80:80"]
    environment:
      GATEWAY_DOMAIN: ${GATEWAY_DOMAIN:-apps.internal}
    labels:
      SERVICE_80_NAME: berth-gateway # `berth explain` looks for this name
      SERVICE_80_HOSTS: "*.${GATEWAY_DOMAIN:-apps.internal}"
      SERVICE_80_CHECK_HTTP: /health
      SERVICE_80_CHECK_INTERVAL: 2s
      SERVICE_80_CHECK_TIMEOUT: 10s # tolerates a busy host
