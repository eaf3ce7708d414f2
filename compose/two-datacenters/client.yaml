# What the clients share. One engine runs the whole demonstration, so each client takes only the containers with its
# name in their label berth.host (compose.yaml); on hosts of their own that key is not needed.
registrator:
  address_mode: internal   # register the containers' own addresses in the shared network
