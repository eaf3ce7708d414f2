# berth on every host of the groups berth_servers and berth_clients.
#
#   ansible-playbook -i inventory.yml site.yml
#
# Servers that work are changed one at a time, so that a new package or setting never stops more than one of them.
# The others come first and together, because they may need each other for a quorum.
- name: Which servers work
  hosts: berth_servers
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Their health
      # The lone server that the package starts is healthy too, but it is new to the cluster.
      ansible.builtin.shell: grep -qs '^# Written by' /etc/berth/*.yaml && berth health
      register: berth_before
      failed_when: false
      changed_when: false
      check_mode: false

    - name: Their group
      ansible.builtin.group_by:
        key: berth_servers_{{ 'working' if berth_before.rc == 0 else 'waiting' }}
      changed_when: false

- name: Servers that are new or do not work
  hosts: "{{ groups['berth_servers_waiting'] | default('!all') }}"
  serial: "{{ 1 if berth_rolling | default(false) else 100 }}"
  any_errors_fatal: true
  roles: [berth]

- name: Servers that work
  hosts: "{{ groups['berth_servers_working'] | default('!all') }}"
  serial: 1
  any_errors_fatal: true
  roles: [berth]

- name: Clients
  hosts: berth_clients
  roles: [berth]
