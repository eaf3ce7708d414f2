# Prints one word a line: how this host was set up (init or config, or nothing if it is new), what `berth init` has
# made of it (server or client), and whether it works.
berth_probe: |
  cd /etc/berth 2>/dev/null || exit 0
  if grep -qs '^# Written by Ansible for berth init' berth.yaml; then echo init
  elif grep -qs '^retry_join' berth.yaml; then echo config
  elif [ -e zz-init.yaml ]; then echo init
  fi
  if grep -qs '^server: false' zz-init.yaml; then echo client
  elif [ -e zz-init.yaml ]; then echo server
  fi
  if berth health >/dev/null 2>&1; then echo healthy; fi

berth_answers: "{{ berth_others.results | selectattr('stdout_lines', 'defined') | list }}"
berth_members: "{{ berth_answers | selectattr('stdout_lines', 'contains', 'server') | list }}"
# The servers that can make a join token, the healthy ones first.
berth_issuers: >-
  {{ (berth_members | selectattr('stdout_lines', 'contains', 'healthy') | list + berth_members)
     | map(attribute='item') | list }}
berth_founder: "{{ groups['berth_servers'] | select('in', ansible_play_batch) | first | default('') }}"
berth_issuer: "{{ berth_issuers | first | default(berth_founder) }}"
