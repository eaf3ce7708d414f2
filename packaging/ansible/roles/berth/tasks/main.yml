- name: Check what was given
  ansible.builtin.assert:
    that:
      - groups['berth_servers'] | length in [1, 3, 5]
      - berth_encrypt == "" or berth_encrypt | b64decode(encoding='latin-1') | length in [16, 24, 32]
    fail_msg: >-
      Say 1, 3 or 5 hosts in the group berth_servers, and a key from `berth keygen` in berth_encrypt.
    quiet: true

- name: What is there already
  ansible.builtin.import_tasks: survey.yml

- name: The folder of the configuration
  ansible.builtin.file: {path: /etc/berth, state: directory, mode: "0750"}

- name: Whether berth is there already
  ansible.builtin.stat: {path: /usr/bin/berth}
  register: program

- name: Whether its group is there already
  ansible.builtin.getent: {database: group, key: berth, fail_key: false}

# Before the package: its service then starts with it.
- name: /etc/berth/berth.yaml
  ansible.builtin.template:
    src: berth.yaml.j2
    dest: /etc/berth/berth.yaml
    mode: "0640"
    group: "{{ 'berth' if ansible_facts.getent_group.berth else 'root' }}"
    validate: "{{ '/usr/bin/berth validate %s' if program.stat.exists else '/bin/true %s' }}"
  notify: Restart berth

# Not the kernel's: a Raspberry Pi may run a 32-bit system on a 64-bit kernel.
- name: The architecture of its packages
  ansible.builtin.command: dpkg --print-architecture
  register: berth_architecture
  changed_when: false
  check_mode: false

- name: The package, copied
  ansible.builtin.copy:
    src: "{{ berth_deb }}"
    dest: "/var/cache/{{ berth_deb | basename }}"
    mode: "0644"
  register: package

- name: The package, installed
  ansible.builtin.apt:
    deb: "/var/cache/{{ berth_deb | basename }}"
    dpkg_options: force-confold,force-confdef
    allow_downgrade: true
  notify: "{{ 'Restart berth' if package.changed else [] }}"

- name: The service
  ansible.builtin.service: {name: berth, state: started, enabled: true}

- name: A restart, if something changed
  ansible.builtin.meta: flush_handlers

- name: Certificates and ACLs
  ansible.builtin.import_tasks: init.yml
  when: berth_by_init and not ansible_check_mode

- name: It works
  ansible.builtin.command: berth health
  register: health
  until: health.rc == 0
  retries: 30
  delay: 2
  changed_when: false

- name: This host's resolver
  ansible.builtin.command:
    cmd: berth host install -yes
    creates: /var/lib/berth/host-dns.json
  when: berth_host_dns | bool
