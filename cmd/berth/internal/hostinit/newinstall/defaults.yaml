# Settings that new installations start with. An upgrade never changes this file.
registrator:
  # Register only containers that have a SERVICE_NAME or SERVICE_<port>_NAME.
  explicit: true
dns_config:
  # When all instances of a service time out at once, keep them in DNS for this long.
  hold_last_healthy: 1m
