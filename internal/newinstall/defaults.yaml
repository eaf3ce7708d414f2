# Settings that new installations start with. An upgrade never changes this file.
registrator:
  # Register only containers that have a SERVICE_NAME or SERVICE_<port>_NAME.
  explicit: true
