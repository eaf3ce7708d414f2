# HAProxy in front of the service `web`, on any host of a cluster whose resolver is berth.
# docs/proxies.md#haproxy explains it.

name: haproxy

services:
  haproxy:
    image: haproxy:2.8
    restart: always
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]
    ports: ["${PRIVATE_IP:?}:8000:8000"]
    labels:
      SERVICE_8000_NAME: haproxy
