# Traefik reads the catalog of any berth, and so serves the containers of all hosts.
entryPoints:
  web: {address: ":80"}
api: {insecure: true}                    # for the demo only: the dashboard at port 8080, without a password
providers:
  consulCatalog:
    endpoint: {address: "10.21.5.53:8500"}
    exposedByDefault: false              # only containers with the label traefik.enable=true
    watch: true                          # follow changes; without this line Traefik polls every 15 s
