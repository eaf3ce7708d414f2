# Both agents of this stack read this file. docker-compose.yml says what differs.
datacenter: dc1
data_dir: /data
client_addr: 0.0.0.0
registrator:
  address_mode: internal                 # register the containers' own addresses in the shared network
  traefik_service: traefik               # shop.example.lan resolves to this service
