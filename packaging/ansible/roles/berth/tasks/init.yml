# Tasks that see a join token have no_log. That hides their errors too, so the rescue shows those.
- name: This host is in the cluster
  when: not berth_self.stdout_lines | intersect(['server'] if berth_server | bool else ['server', 'client'])
  block:
    - name: The first server
      ansible.builtin.command: berth init
      when: inventory_hostname == berth_issuer
      no_log: true

    - name: A join token
      ansible.builtin.command: >-
        berth join-token create -format json -ttl 1h -description {{ ('Ansible, for ' ~ inventory_hostname) | quote }}
        {{ '' if berth_server | bool else '-client' }}
      delegate_to: "{{ berth_issuer }}"
      when: inventory_hostname != berth_issuer
      register: berth_token
      no_log: true

    - name: The join
      ansible.builtin.command:
        cmd: berth init -join - {{ '-server' if berth_server | bool else '' }}
        stdin: "{{ (berth_token.stdout | from_json).Token }}"
      when: berth_token is changed
      throttle: "{{ 1 if berth_server | bool else 0 }}"
      no_log: true

  rescue:
    - name: Why it is not
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr | default(ansible_failed_result.msg) }}"

  always:
    - name: The join token, revoked
      ansible.builtin.command: berth join-token revoke {{ (berth_token.stdout | from_json).ID }}
      delegate_to: "{{ berth_issuer }}"
      when: berth_token.rc | default(1) == 0 and berth_token is changed
