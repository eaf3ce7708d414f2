# What the clients share.
registrator:
  explicit: true           # leave this engine's containers without a SERVICE_ name alone
  address_mode: internal   # register the containers' own addresses in the shared network
  network: berth-demo
