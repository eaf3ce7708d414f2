# The agent of this stack: one server, DNS on port 53 of its own address.
datacenter: dc1
node_name: haproxy-stack
server: true
bootstrap_expect: 1
data_dir: /data
client_addr: 0.0.0.0
dns_config:
  hold_last_healthy: 1m    # while no instance is healthy, stopping ones that still serve stay in DNS
  srv_weight_scale: 256    # HAProxy divides SRV weights by 256: SERVICE_8080_WEIGHT=10 becomes its weight 10
registrator:
  constraint: label(berth.stack)=haproxy   # only this stack's containers; you do not need this line
  address_mode: internal                   # register the containers' own addresses in the shared network
