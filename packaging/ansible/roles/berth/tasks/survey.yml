# Sets berth_by_init. The hosts say how their cluster was made, so that no change of the inventory converts it.
- name: How this host was set up
  ansible.builtin.shell: "{{ berth_probe }}"
  register: berth_self
  changed_when: false
  check_mode: false

# Also those outside of --limit. A client still knows it when the only server is new.
- name: How the cluster was set up
  ansible.builtin.shell: "{{ berth_probe }}"
  loop: "{{ groups['berth_servers'] + (groups['berth_clients'] | default([]))[:1] }}"
  delegate_to: "{{ item }}"
  run_once: true
  ignore_unreachable: true
  failed_when: false
  register: berth_others
  changed_when: false
  check_mode: false

- name: The way for hosts that are new
  ansible.builtin.set_fact:
    berth_way: >-
      {{ berth_answers | map(attribute='stdout_lines') | flatten | select('in', ['init', 'config']) | first
         | default('init' if berth_init | bool else 'config') }}
  run_once: true

- name: The way for this host
  ansible.builtin.set_fact:
    berth_by_init: "{{ berth_self.stdout_lines | select('in', ['init', 'config']) | first | default(berth_way) == 'init' }}"

# A server that does not answer may have the cluster, and a second one must not start beside it.
- name: There is a cluster to join, or none at all
  ansible.builtin.assert:
    that: >-
      berth_issuers | length > 0 or berth_founder != ''
      and groups['berth_servers'] | difference(berth_answers | map(attribute='item')) | length == 0
    fail_msg: >-
      No server that Ansible reaches has a cluster. To start one, all hosts of berth_servers must be reachable, and
      --limit must include one of them.
    quiet: true
  when: berth_by_init and not berth_self.stdout_lines | intersect(['server', 'client'])
