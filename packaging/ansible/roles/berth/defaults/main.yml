# The package, on the machine that runs Ansible: `make deb` builds it.
# Set berth_deb where the role is used outside berth's repository.
berth_version: "{{ lookup('file', role_path ~ '/../../../../internal/version/VERSION') }}"
berth_deb: "../../dist/berth_{{ berth_version }}_{{ berth_architecture.stdout }}.deb"
berth_datacenter: dc1
# For a cluster without `berth init`: one key for all hosts, from `berth keygen`. Without it, such a cluster is not encrypted.
berth_encrypt: ""
# The address at which other hosts reach this one.
berth_address: "{{ ansible_facts.default_ipv4.address }}"
berth_server: "{{ inventory_hostname in groups['berth_servers'] }}"
# Further options for /etc/berth/berth.yaml, see docs/reference/config.md.
berth_config: {}
# Whether this host and its new containers ask berth for every name (`berth host install`, which restarts nothing).
berth_host_dns: false
# Whether a new cluster is made with `berth init`, which gives it host certificates and ACLs. Not if the inventory
# secures or forms the cluster by itself. A cluster that exists stays as it was made.
berth_init: >-
  {{ not berth_encrypt and not berth_config.keys() | intersect(['encrypt', 'acl', 'tls', 'server', 'bootstrap',
     'bootstrap_expect', 'retry_join', 'retry_join_wan', 'primary_datacenter']) }}
