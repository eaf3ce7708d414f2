# HAProxy in front of the service `web`, on any host of a cluster whose resolver is berth.
# docs/proxies.md#haproxy explains it.

name: haproxy

services:
  haproxy:
    image: haproxy:2.8
    logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}
    restart: always
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]
    ports: ["${PRIVATE_IP:?}:8000:8000"]
    labels:
      SERVICE_8000_NAME: haproxy
