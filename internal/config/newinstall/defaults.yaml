# Settings that new installations start with. An upgrade never changes this file.
registrator:
  # Register only containers that have a SERVICE_NAME or SERVICE_<port>_NAME.
  explicit: true
dns_config:
  # When all instances of a service time out at once, keep them in DNS for this long.
  hold_last_healthy: 1m
  # Pass on addresses such as 127.0.0.2, which mail block lists return. "local" filters them against DNS rebinding.
  stop_rebind: "off"
consul:
  # An address keeps the reverse name that the site's DNS has for it. Only without one it gets the catalog's.
  reverse_names: fallback
  # A container that a label names is configured by labels. Its own SERVICE_ variables stay out of the catalog.
  strict_env: true
  # A server also keeps one backup a day for two weeks, unless you set backup.keep or backup.keep_daily.
  keep_daily_backups: 14
