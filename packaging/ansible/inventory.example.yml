# Three servers and two clients. berth uses the address of each host's default route:
# set berth_address for a private or VPN address instead.
all:
  vars:
    ansible_user: root
    berth_datacenter: dc1
  children:
    berth_servers:
      hosts:
        server-1: {ansible_host: 192.0.2.11}
        server-2: {ansible_host: 192.0.2.12}
        server-3: {ansible_host: 192.0.2.13}
    berth_clients:
      hosts:
        docker-1: {ansible_host: 192.0.2.21}
        docker-2: {ansible_host: 192.0.2.22, berth_config: {registrator: {explicit: true}}}
