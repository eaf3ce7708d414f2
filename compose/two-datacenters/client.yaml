# What the clients share.
leave_on_terminate: false  # the servers stop at the same time, so a leave would only delay Ctrl-C
registrator:
  explicit: true           # leave this engine's containers without a SERVICE_ name alone
  address_mode: internal   # register the containers' own addresses in the shared network
  network: berth-demo
