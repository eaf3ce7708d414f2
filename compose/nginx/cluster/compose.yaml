# nginx in front of the service `web`, on any host of a cluster whose resolver is berth.
# docs/proxies.md#nginx explains it.

name: nginx

services:
  nginx:
    image: nginx:1.30 # SRV records need 1.27.3 or later
    logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}
    restart: always
    volumes: ["./default.conf:/etc/nginx/conf.d/default.conf:ro,z"]
    ports: ["${PRIVATE_IP:?}:8001:80"]
    labels:
      SERVICE_80_NAME: nginx
