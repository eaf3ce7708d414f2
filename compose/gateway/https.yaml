# Adds HTTPS to compose.yaml, with these lines in .env. docs/proxies.md#the-gateway-with-https explains it.
#
#   COMPOSE_FILE=compose.yaml:https.yaml
#   GATEWAY_DOMAIN=apps.example.com
#   GATEWAY_CERTS=/etc/lego/certificates

services:
  caddy:
    command: [sh, /etc/caddy/https.sh]
    security_opt: [label=disable] # for SELinux; relabelling the certificates could lock out their other readers
    volumes:
      - ./https.sh:/etc/caddy/https.sh:ro
      - ${GATEWAY_CERTS:?set it in .env to the directory of the wildcard certificate}:/certs:ro
    ports: ["${PRIVATE_IP:?}:443:443"]
    labels:
      SERVICE_80_IGNORE: "true" # it only redirects
      SERVICE_443_NAME: berth-gateway
      SERVICE_443_HOSTS: "*.${GATEWAY_DOMAIN:-apps.internal}"
      SERVICE_443_CHECK_HTTPS: /health
      SERVICE_443_CHECK_TLS_SERVER_NAME: berth-gateway.${GATEWAY_DOMAIN:-apps.internal}
      SERVICE_443_CHECK_TLS_SKIP_VERIFY: "true" # the agent need not trust your certificate authority
      SERVICE_443_CHECK_INTERVAL: 2s
      SERVICE_443_CHECK_TIMEOUT: 10s
