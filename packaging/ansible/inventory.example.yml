# Three servers and two clients. The hosts find the servers at ansible_host, or at
# berth_address where berth shall use another one. Keep berth_encrypt in a vault: `berth keygen` makes one.
all:
  vars:
    ansible_user: root
    berth_datacenter: dc1
    berth_encrypt: "{{ vault_berth_encrypt }}"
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
