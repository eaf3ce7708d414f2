# The configuration of berth. `berth validate /etc/berth` checks it. docs/config.md and berth(1) list all options.
# This configuration is for a datacenter with a single host. After a change run `systemctl reload berth`.
data_dir: /var/lib/berth
server: true
bootstrap_expect: 1

# The address at which other hosts reach this one. A host with several private addresses needs this line:
#   bind_addr: 192.0.2.10

# For more hosts, set on each of the three servers
#   bootstrap_expect: 3
#   retry_join: [server-1.example.com, server-2.example.com, server-3.example.com]
# and on all other hosts the same retry_join, with `server: false` and without bootstrap_expect.
# Then restart berth on each. One of the servers may already hold keys or tokens: the others join it.
#
# Set the same key on all hosts to encrypt everything between them. `berth keygen` makes a key:
#   encrypt: "..."
