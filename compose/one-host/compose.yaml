# A trial of berth on one Docker host, with an example service. docs/quickstart.md explains it.
#
#   docker compose up -d
#   docker compose run --rm get http://web.service.consul:8080
#   http://127.0.0.1:8500/ui/     in a browser on this host

x-logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

services:
  berth:
    image: berth
    pull_policy: never
    build: ../..
    logging: *logging
    # One server that this host's programs reach at 127.0.0.1, and containers at the address of docker0: there it answers DNS on port 53.
    command: agent -server -bootstrap-expect 1 -data-dir /data -bind 127.0.0.1 -advertise '{{ GetInterfaceIP "docker0" }}'
    environment:
      BERTH_REGISTRATOR_EXPLICIT: "true" # register only containers with a SERVICE_NAME
      BERTH_DNS_CONFIG_HOLD_LAST_HEALTHY: 1m
    network_mode: host
    user: "0:0" # may read Docker's socket on every host
    userns_mode: host # with userns-remap, root in the container is not the host's
    security_opt: [label=disable] # SELinux would deny Docker's socket
    restart: unless-stopped
    volumes:
      - /var/run:/var/run:ro # the directory, because a restarted dockerd creates a new docker.sock
      - /var/lib/berth:/var/lib/berth:ro # `berth host install` keeps the upstreams there
      - /run/systemd/resolve:/run/systemd/resolve:ro # or links to one of these two
      - /run/NetworkManager:/run/NetworkManager:ro
      - /etc/resolv.conf:/etc/resolv.conf:ro # Docker's own copy would name only berth itself
      - berth:/data

  # Your own containers need no more than the label and a published port.
  web:
    image: berth-webapp
    pull_policy: never
    build: ../../test/webapp
    logging: *logging
    command: -name "hello from web" 8080
    ports: ["8080:8080"]
    labels: {SERVICE_8080_NAME: web}

  # An HTTP client whose DNS server is berth. It runs only by `docker compose run`.
  get:
    image: berth-webapp
    pull_policy: never
    logging: *logging
    profiles: [get]
    entrypoint: [/webapp, -get]
    network_mode: host
    userns_mode: host # which the host's network needs with userns-remap
    dns: 127.0.0.1

volumes:
  berth:
