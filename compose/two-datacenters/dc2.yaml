# What all agents of dc2 share. The server finds dc1 through any of its servers; clients need
# not know dc1.
datacenter: dc2
encrypt: "6qL1p8xJ3mWl0v9Yf2T5bQ7sZkR4nUeHcGdAi1oVx9E="
client_addr: 0.0.0.0
log_level: warn   # `berth monitor` shows more
retry_join: [dc2-server-1]
retry_join_wan: [dc1-server-1, dc1-server-2, dc1-server-3]
retry_interval: 1s
retry_interval_wan: 1s
ui_config:
  enabled: true   # the browser is outside of the containers, so its requests do not come from loopback
