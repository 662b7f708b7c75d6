---
galera_lease_config: /etc/galera-lease/{{ galera_lease_name }}.conf
galera_lease_hosts: "{{ ansible_play_hosts | map('extract', hostvars, 'galera_lease_host') | list }}"
galera_lease_enable: >-
  {{ ['galera-lease', 'enable', '--json', '--lease', galera_lease_name]
     + (['--dry-run'] if ansible_check_mode else [])
     + ['--sync'] | product(galera_lease_sync) | flatten
     + ['--sync-exclude'] | product(galera_lease_sync_exclude) | flatten }}
galera_lease_schema_flags: >-
  {{ galera_lease_init_flags + (['--replicas-ready'] if galera_lease_replicas_ready | bool else []) }}
galera_lease_creates: >-
  {{ inventory_hostname == galera_lease_first.name and not galera_lease_first.configured }}
