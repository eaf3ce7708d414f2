# What all agents of dc1 share. The key is for this demonstration only: make your own with
# `berth keygen`, and keep it where only your agents can read it.
datacenter: dc1
encrypt: "6qL1p8xJ3mWl0v9Yf2T5bQ7sZkR4nUeHcGdAi1oVx9E="
client_addr: 0.0.0.0
log_level: warn   # `berth monitor` shows more
retry_join: [dc1-server-1, dc1-server-2, dc1-server-3]
retry_interval: 1s
ui_config:
  enabled: true   # the browser is outside of the containers, so its requests do not come from loopback
