---
- name: Restart the sidecars of the old build
  ansible.builtin.include_tasks: restart.yml
  vars:
    galera_lease_outdated: "{{ galera_lease_hosts | selectattr('old_build') | list }}"

- name: Upgrade the schema  # noqa: command-instead-of-shell (command would expand $NAME in the flags)
  ansible.builtin.shell:
    cmd: >-
      galera-lease init --json --lease {{ galera_lease_name | quote }}
      {{ galera_lease_schema_flags | map('quote') | join(' ') }}
  register: galera_lease_init
  when:
    - inventory_hostname == (galera_lease_hosts | selectattr('old_build') | first).name
    - not ansible_check_mode
  changed_when: galera_lease_init.rc == 0 and (galera_lease_init.stdout | from_json).schema | length > 0

- name: Read the state again
  ansible.builtin.import_tasks: read_state.yml
