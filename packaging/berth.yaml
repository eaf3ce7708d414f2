# The configuration of berth. `berth validate /etc/berth` checks it. docs/reference/config.md and berth(1) list all options.
# After a change run `systemctl reload berth`.
#
# As installed, this host is a single server without encryption or ACLs. For a secured cluster, run as root
#   berth init                        on the first host; it prints the lines for the others, with their tokens
#   berth init -join TOKEN -server    on two more servers
#   berth init -join TOKEN            on all other hosts
# Each writes zz-init.yaml in this directory, which overrides this file. So the next three lines can stay on every host.
data_dir: /var/lib/berth
server: true
bootstrap_expect: 1

# The address at which other hosts reach this one. A host with several private addresses needs
# `berth init -advertise ADDRESS`, or this line:
#   bind_addr: 192.0.2.10
