---
- name: Restart one sidecar at a time, and the leader's last
  ansible.builtin.include_tasks: restart_one.yml
  loop: "{{ galera_lease_outdated | sort(attribute='leads') }}"
  loop_control:
    loop_var: galera_lease_turn
    label: "{{ galera_lease_turn.name }}"
