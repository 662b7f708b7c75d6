---
- name: Read the state
  ansible.builtin.import_tasks: read_state.yml

# This comes first, because an old sidecar may not know a new option.
- name: Upgrade the running sidecars
  ansible.builtin.include_tasks: upgrade.yml
  when: galera_lease_hosts | selectattr('old_build') | list | length > 0

- name: Choose the host that goes first
  ansible.builtin.set_fact:
    galera_lease_first: "{{ galera_lease_hosts | galera_lease_choose_first(galera_lease_first_host) }}"

- name: Enable the first host
  ansible.builtin.include_tasks: enable.yml
  when: inventory_hostname == galera_lease_first.name

- name: Enable the other hosts
  when: galera_lease_first.configured or not ansible_check_mode
  block:
    - name: Copy the configuration and the secrets
      ansible.builtin.import_tasks: copy.yml

    # A follower refuses a path that the leader has not stored, and --check stores none.
    - name: Enable this host
      ansible.builtin.include_tasks: enable.yml
      when:
        - inventory_hostname != galera_lease_first.name
        - not (ansible_check_mode and (galera_lease_copies is changed or galera_lease_paths_are_new))
      vars:
        galera_lease_paths_are_new: "{{ hostvars[galera_lease_first.name].galera_lease_added.changed }}"

- name: Restart the sidecars whose new options need that
  ansible.builtin.include_tasks: restart.yml
  when: galera_lease_outdated | length > 0
  vars:
    galera_lease_outdated: >-
      {{ galera_lease_hosts | selectattr('needs_restart', 'defined') | selectattr('needs_restart') | list }}
